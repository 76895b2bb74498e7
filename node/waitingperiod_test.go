package node

import (
	"testing"

	"ticketing/lock"
)

func waitAMinute(c *Config) { c.Settings.GrantAfter = lock.Time(60 * second) }

func TestInTheWaitingPeriodAcquiresWaitOrLearnWhyNot(t *testing.T) {
	r := newReplica(t, waitAMinute)
	c := r.open(detailed)
	r.pass(10 * second)
	r.ask(c, 1, 0, 1, "a")
	r.ask(c, 2, 5000, 1, "a b")
	r.acquire(c, "a", 99, 9, 3)
	r.keep(c, "a", 77, 9)
	r.settle()
	r.expect(c, "H 1 a waiting period by 0 for 0 left 50000  after a start without stored locks, N 77 a")
	r.pass(50*second - 1)
	r.expect(c, "H 2 a waiting period by 0 for 0 left 45000  after a start without stored locks")
	r.pass(1)
	r.expect(c, "A 1001 3 a")
}

func TestARestartOfAnIdleServerDoesNotBeginALongWaitingPeriodAgain(t *testing.T) {
	r := newWorld().standalone(t, waitAMinute)
	r.pass(20 * second)
	r.reopen()
	if left := r.node.WaitingPeriod().Left; left != 40*second {
		t.Errorf("%d ns are left", left)
	}
	r.pass(40 * second)
	if left := r.node.WaitingPeriod().Left; left != 0 {
		t.Errorf("at the end %d ns are left", left)
	}
}

// The first entry of the new process is written before its table has seen the rules in the log.
func TestASoleVoterRaisesItsTokensAtAStart(t *testing.T) {
	r := newReplica(t, func(c *Config) { c.Settings.TakeOverExpired, c.Upgrade.From = false, lock.BaseVersion })
	r.acquire(r.open(detailed), "a", 0, 9, 1)
	r.settle()
	r.reopen(func(c *Config) { c.Settings.RaiseTokens, c.Settings.TokenSeed = true, 5000 })
	c := r.open(detailed)
	r.acquire(c, "b", 0, 9, 1)
	r.settle()
	r.expect(c, "A 5001 1 b")
}

func TestOnlyTheFirstEntryHasTheWaitingPeriodAndItNamesRules4(t *testing.T) {
	n := newReplica(t, func(c *Config) { c.Upgrade.From, c.Settings.Version = lock.BaseVersion, lock.BaseVersion }).node
	waitAMinute(&n.cfg)
	first, _ := lock.DecodeSettings(n.leaderStart(1))
	later, _ := lock.DecodeSettings(n.leaderStart(2))
	if first.GrantAfter == 0 || first.Version != lock.ReleaseLaterVersion || later.GrantAfter != 0 || later.Version != lock.BaseVersion {
		t.Errorf("the first has %+v, and the next %+v", first, later)
	}
}
