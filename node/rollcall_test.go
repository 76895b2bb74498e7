package node

import (
	"testing"

	"ticketing/consensus"
	"ticketing/test/kit/need"
)

// idleClients plays the driver of one member, and its clients, which send nothing unless they are asked.
type idleClients struct {
	count     int
	address   string
	answer    Presence // of one that has been asked
	unaskable bool

	call      consensus.MonotonicTime
	asked     int // in that call
	mostAsked int // in any call
}

func (c *idleClients) callRoll(call *RollCall) Presence {
	if c.call != call.Since {
		c.call, c.asked = call.Since, 0
	}
	switch {
	case c.count == 0:
		return Left
	case c.unaskable:
		return Unaskable
	case c.asked > 0 && c.answer.HasAnswered():
		return c.answer
	}
	c.asked += min(call.Ask, c.count-c.asked)
	c.mostAsked = max(c.mostAsked, c.asked)
	if c.asked < c.count || c.answer == Unasked {
		return Unasked
	}
	if call.IsWitnessed(c.address) {
		return CutOff
	}
	return Missing
}

// calledTrio has a thousand idle clients, with a spare connection to one follower.
type calledTrio struct {
	*trio
	first, follower      *replica
	atLeader, atFollower idleClients
}

func newCalledTrio(t *testing.T, change ...func(*Config)) *calledTrio {
	c := &calledTrio{atLeader: idleClients{count: 1000, address: "192.0.2.1:40000", answer: Answered}}
	c.atFollower = c.atLeader
	c.trio, c.first, _, c.follower = healthyTrio(t, change...)
	return c
}

func (c *calledTrio) drive(span consensus.MonotonicTime) {
	step := func(r *replica, clients *idleClients) {
		if call := r.node.NextRollCall(r.now); call != nil {
			if call.Witness == c.follower.id() {
				call.Witnessed = c.follower.node.WitnessedHosts()
			}
			r.node.NoteRollCall(Attendance{clients.callRoll(call), clients.address}, r.now)
		}
	}
	for range span / RollCallInterval {
		step(c.first, &c.atLeader)
		step(c.follower, &c.atFollower)
		c.wait(RollCallInterval)
	}
}

// driveWithRedirects is drive, while a client comes to the follower once a second.
func (c *calledTrio) driveWithRedirects(seconds int) {
	for range seconds {
		c.follower.acquire(c.follower.openFrom(c.atFollower.address), "k", 0, 5, 1)
		c.follower.flush()
		c.drive(second)
	}
}

func (c *calledTrio) expectLeader(want *replica) {
	c.t.Helper()
	if got := c.leader(nil); got != want {
		c.t.Errorf("node %d leads, want node %d", got.id(), want.id())
	}
}

// newSettledTrio has a leader that may make way.
func newSettledTrio(t *testing.T) *calledTrio {
	c := newCalledTrio(t)
	c.wait(makeWayTenure - noticeTime)
	c.drive(second)
	return c
}

// phases is how many intervals lie between the beginnings of two roll calls in a healthy, idle cluster.
const phases = consensus.MonotonicTime(8)

func TestALeaderWhoseClientsMissTheRollCallMakesWayWithinThreeSeconds(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	for phase := range phases {
		c := newSettledTrio(t)
		c.drive(phase * RollCallInterval)
		c.atLeader.answer = Missing
		c.drive(3 * second)
		c.expectLeader(c.follower)
	}
}

func TestALeaderStaysWhenItsClientsHaveMerelyGoneAway(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	c := newSettledTrio(t)
	for _, outage := range []consensus.MonotonicTime{second / 2, 4 * second} {
		for phase := range phases {
			c.drive(phase * RollCallInterval)
			c.atLeader.mostAsked, c.atFollower.mostAsked = 0, 0
			c.atLeader.answer, c.atFollower.answer = Missing, Missing
			c.drive(outage)
			if asked := max(c.atLeader.mostAsked, c.atFollower.mostAsked); asked > 5 {
				t.Errorf("a member has started the timeouts of %d connections", asked)
			}
			c.atFollower.answer = Answered
			c.drive(second)
			c.atLeader.answer = Answered
			c.drive(second)
			c.expectLeader(c.first)
		}
	}
}

func TestARollCallMovesNoLeaderWithoutProof(t *testing.T) {
	need.Slow(t)
	for name, change := range map[string]func(*calledTrio){
		"the leader's clients answer late":             func(c *calledTrio) { c.atLeader.answer = AnsweredLate },
		"a client of the leader cannot be asked":       func(c *calledTrio) { c.atLeader.unaskable = true },
		"the kernel has not repeated an old question":  func(c *calledTrio) { c.atLeader.answer = Unasked },
		"the leader's clients have disconnected":       func(c *calledTrio) { c.atLeader.count = 0 },
		"the clients know only the leader":             func(c *calledTrio) { c.atFollower.count = 0 },
		"the follower's clients cannot be asked":       func(c *calledTrio) { c.atFollower.unaskable = true },
		"the follower is cut off":                      func(c *calledTrio) { c.cut = c.follower.id() },
		"only another host still answers the follower": func(c *calledTrio) { c.atFollower.address = "192.0.2.2:40000" },
		"only another host is still redirected": func(c *calledTrio) {
			c.atFollower = idleClients{address: "192.0.2.2:40000"}
			c.driveWithRedirects(8)
		},
		"the follower's disk hangs": func(c *calledTrio) {
			c.follower.node.cfg.StoreCondition = func() Condition { return DiskHung }
		},
		"packets to the follower's clients are lost too": func(c *calledTrio) {
			for range 5 {
				c.atFollower.answer = Answered
				c.drive(second)
				c.atFollower.answer = AnsweredLate
				c.drive(2 * RollCallInterval)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newSettledTrio(t)
			c.atLeader.answer = Missing
			change(c)
			c.drive(5 * second)
			c.expectLeader(c.first)
		})
	}
}

func TestAHealthyRollCallAsksOneClientOfEachMember(t *testing.T) {
	c := newCalledTrio(t)
	c.drive(makeWayTenure + 10*second)
	c.expectLeader(c.first)
	if c.atLeader.mostAsked != 1 || c.atFollower.mostAsked != 1 {
		t.Errorf("the leader has asked %d clients at once, and the follower %d", c.atLeader.mostAsked, c.atFollower.mostAsked)
	}
}

func TestANewLeaderCallsNoRoll(t *testing.T) {
	c := newCalledTrio(t)
	c.atLeader.answer = Missing
	c.drive(makeWayTenure - noticeTime - second)
	if c.atLeader.mostAsked+c.atFollower.mostAsked > 0 {
		t.Error("a client has been asked")
	}
	c.expectLeader(c.first)
}

func TestRedirectsMakeAWitnessOnlyWhileTheyGoOn(t *testing.T) {
	c := newCalledTrio(t)
	c.atFollower.count = 0
	c.wait(makeWayTenure)
	c.driveWithRedirects(4)
	c.atLeader.answer = Missing
	c.drive(5 * second)
	c.expectLeader(c.first)
	c.driveWithRedirects(3)
	c.expectLeader(c.follower)
}

func TestWithReleaseOnDisconnectNoClientIsAskedUntilSomeAreRedirected(t *testing.T) {
	c := newCalledTrio(t, func(cfg *Config) { cfg.Settings.ReleaseOnDisconnect = true })
	c.drive(makeWayTenure + 5*second)
	if c.atLeader.mostAsked > 0 {
		t.Error("the leader has asked a client")
	}
	c.atLeader.answer = Missing
	c.driveWithRedirects(6)
	c.expectLeader(c.follower)
}
