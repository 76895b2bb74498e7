package jepsen

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/internal/api"
	"ticketing/jepsen/record"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/need"
)

// fakeMembers is a cluster with a member list. A command takes effect at its end, unless it is killed.
type fakeMembers struct {
	*fake
	t *testing.T

	state   sync.Mutex
	size    int
	voters  map[int]bool
	stores  map[int]bool
	away    map[int]bool
	leads   int
	terms   int
	retired int   // the exit code of a removed member; 0: it goes on running
	refusal error // of every command
}

func newFakeMembers(t *testing.T, f *fake, size int) *fakeMembers {
	m := &fakeMembers{fake: f, t: t, size: size, leads: 2, retired: exitRetired, voters: map[int]bool{}, stores: map[int]bool{}, away: map[int]bool{}}
	for n := 1; n <= nodesMost; n++ {
		if n <= size {
			m.voters[n], m.stores[n] = true, true
		} else {
			f.setDown(n, true)
		}
	}
	return m
}

func (m *fakeMembers) locked(do func()) {
	m.state.Lock()
	defer m.state.Unlock()
	do()
}

func (m *fakeMembers) command(ctx context.Context, takenUp func(), what string, effect func()) error {
	_ = m.did("%s", what)
	if m.refusal != nil {
		return m.refusal
	}
	if takenUp != nil {
		takenUp()
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(2 * interruptionDelay.most):
	}
	m.locked(effect)
	return nil
}

func (m *fakeMembers) Join(ctx context.Context, n, _ int, away, replaces bool, takenUp func()) error {
	return m.command(ctx, takenUp, fmt.Sprint("run join ", n, " ", replaces), func() {
		m.voters[n], m.stores[n], m.away[n] = true, true, away
	})
}

func (m *fakeMembers) Remove(ctx context.Context, nodes []int, takenUp func()) error {
	return m.command(ctx, takenUp, fmt.Sprint("run remove ", nodes), func() {
		for _, n := range nodes {
			delete(m.voters, n)
			m.setDown(n, m.retired != 0)
		}
		m.leads, m.terms = slices.Min(slices.Collect(maps.Keys(m.voters))), m.terms+1
	})
}

func (m *fakeMembers) Move(ctx context.Context, n int, away bool, takenUp func()) error {
	return m.command(ctx, takenUp, fmt.Sprint("run move ", n, " ", away), func() { m.away[n] = away })
}

func (m *fakeMembers) Lead(ctx context.Context, n int, takenUp func()) error {
	return m.command(ctx, takenUp, fmt.Sprint("run lead ", n), func() { m.leads, m.terms = n, m.terms+1 })
}

func (m *fakeMembers) Members(context.Context, int) (list api.MemberList, err error) {
	m.locked(func() {
		for _, n := range slices.Sorted(maps.Keys(m.voters)) {
			list.Members = append(list.Members, api.ListedMember{Node: n, Voter: true})
		}
	})
	return list, nil
}

func (m *fakeMembers) Discard(n int) error {
	m.locked(func() {
		delete(m.stores, n)
		left := 0
		for voter := range m.voters {
			if m.stores[voter] {
				left++
			}
		}
		if m.Running(n) || left < len(m.voters)-1 {
			m.t.Errorf("the store of node %d is deleted; it runs: %v, voters: %v, stores: %v", n, m.Running(n), m.voters, m.stores)
		}
	})
	return nil
}

func (m *fakeMembers) ExitCode(int) int  { return m.retired }
func (m *fakeMembers) Announce(size int) { m.locked(func() { m.size = size }) }

func (m *fakeMembers) Size() (size int) {
	m.locked(func() { size = m.size })
	return size
}

func (m *fakeMembers) Start(n int) (err error) {
	m.locked(func() {
		if !m.voters[n] {
			err = errors.New("it has been removed")
		}
	})
	if err != nil {
		return err
	}
	return m.fake.Start(n)
}

func (m *fakeMembers) Status(ctx context.Context, n int) (api.Status, error) {
	s, err := m.fake.Status(ctx, n)
	m.locked(func() {
		if s.Role = "follower"; n == m.leads {
			s.Role, s.Ballot = "leader", fmt.Sprint(m.terms, ".", n)
		}
	})
	return s, err
}

// runChange carries out a change, and then a kill of node 1.
func runChange(t *testing.T, members *fakeMembers, f Fault) finishedRun {
	d, h := newEventLog(time.Now(), io.Discard), newNodeReservations()
	ctx, done := context.WithCancel(t.Context())
	w := &watch{cluster: members, eventLog: d, reserved: h, ballots: map[string]bool{}}
	w.begin(ctx, nodesMost)
	f.Kind, f.From, f.Until = KindMembers, seconds(1), seconds(3)
	m := &nemesis{cluster: members, operator: members, eventLog: d, reserved: h}
	c := finishedRun{fake: members.fake, err: m.run(ctx, Plan{Length: time.Hour, Rounds: []Round{
		{Faults: []Fault{f}, Calm: seconds(4), End: seconds(5)},
		{Faults: []Fault{{Kind: KindKill, Nodes: []int{1}, From: seconds(6), Until: seconds(7)}}, Calm: seconds(8), End: seconds(9)},
	}})}
	done()
	w.asking.Wait()
	d.fill(&c.run)
	return c
}

func TestEachChangeOfTheMembersEndsWhereItBegan(t *testing.T) {
	need.Slow(t)
	wants := map[Change][]string{
		ChangeResize: {"grow", "shrink"}, ChangeRejoin: {"remove", "rejoin"}, ChangeReplace: {"replace"}, ChangeMove: {"move"}, ChangeLead: {"lead"},
	}
	signs := map[Interruption]string{KillLeader: "kill", KillMember: "kill", Partition: "cut"}
	for _, change := range changes {
		for _, how := range interruptions {
			for seed := range uint64(6) {
				synctest.Test(t, func(t *testing.T) {
					size := 3 + 2*int(seed%2)
					m := newFakeMembers(t, newFake(), size)
					c := runChange(t, m, Fault{Change: change, Interruption: how, Seed: seed})
					events := c.events(string(KindMembers))
					if c.err != nil || len(events) != 1 || len(c.events(record.ExitKind)) > 0 || len(c.events(string(KindKill))) != 1 {
						t.Fatalf("%s, %q, seed %d: %v, %+v", change, how, seed, c.err, c.run.Events)
					}
					for _, want := range wants[change] {
						// The fake elects nobody, so a procedure that has stopped the leader leaves none to kill.
						interrupted := slices.Contains(events[0].Changes, want+", interrupted")
						if plain := slices.Contains(events[0].Changes, want); !interrupted && !(plain && (how == Uninterrupted || how == KillLeader)) {
							t.Errorf("%s, %q, seed %d: the changes are %q", change, how, seed, events[0].Changes)
						}
					}
					for n := 1; n <= nodesMost; n++ {
						if member := n <= size; m.voters[n] != member || m.stores[n] != member || m.Running(n) != member || m.away[n] || m.size != size {
							t.Errorf("%s, %q, seed %d: node %d is not as it was after %q", change, how, seed, n, c.done)
						}
					}
					if !m.felt(signs[how]) || m.times("cut") != m.times("mend") {
						t.Errorf("%s, %q, seed %d: done %q", change, how, seed, c.done)
					}
				})
			}
		}
	}
}

func TestAnInterruptedCommandIsRunAgainEvenIfItSucceeded(t *testing.T) {
	for _, how := range interruptions {
		synctest.Test(t, func(t *testing.T) {
			m := newFakeMembers(t, newFake(), 3)
			c := runChange(t, m, Fault{Change: ChangeLead, Interruption: how})
			if runs := m.times("run lead"); runs != 2 && how != Uninterrupted || runs != 1 && how == Uninterrupted {
				t.Errorf("%q: %q", how, c.done)
			}
		})
	}
}

func TestARemovedMemberMustExitAsRetired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newFakeMembers(t, newFake(), 3)
		m.retired = 2
		c := runChange(t, m, Fault{Change: ChangeRejoin})
		if e := c.events(record.ExitKind); len(e) != 1 || !strings.Contains(e[0].What, "code 2") {
			t.Errorf("got %+v", e)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		m := newFakeMembers(t, newFake(), 3)
		m.retired = 0
		if c := runChange(t, m, Fault{Change: ChangeRejoin}); c.err == nil || !strings.Contains(c.err.Error(), "goes on running") {
			t.Errorf("got %v", c.err)
		}
	})
}

func TestNoFaultFollowsAChangeThatFailed(t *testing.T) {
	for output, repeated := range map[string]bool{"refused": true, "panic: boom": false} {
		synctest.Test(t, func(t *testing.T) {
			m := newFakeMembers(t, newFake(), 3)
			m.refusal = &cluster.ProcessError{Err: errors.New("exit code 1"), Output: output}
			c := runChange(t, m, Fault{Change: ChangeLead})
			if c.err == nil || !strings.Contains(c.err.Error(), output) || m.felt("kill") || m.times("run lead") > 1 != repeated {
				t.Errorf("%s: %v after %d runs", output, c.err, m.times("run lead"))
			}
		})
	}
}

func TestTheMembersAreNotChangedUnlessTheListedVotersWork(t *testing.T) {
	for name, spoil := range map[string]func(*fakeMembers){
		"one is down":        func(m *fakeMembers) { m.setDown(3, true) },
		"a fourth is listed": func(m *fakeMembers) { m.voters[4] = true },
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newFakeMembers(t, newFake(), 3)
			spoil(m)
			if c := runChange(t, m, Fault{Change: ChangeReplace}); m.felt("run") || len(m.stores) != 3 {
				t.Errorf("%s: %q", name, c.done)
			}
		})
	}
}

func TestANewStoreNeedsADigestOfItsOwn(t *testing.T) {
	l := newEventLog(time.Now(), io.Discard)
	report := func(index uint64, nodes ...int) {
		for _, n := range nodes {
			l.digest(record.Digest{Node: n, Index: index})
		}
	}
	report(1024, 1, 2, 3)
	l.outdateDigests()
	report(2048, 1, 2, 4)
	before := l.common(3)
	if report(2048, 3); before != 0 || l.common(3) != 2048 {
		t.Errorf("the common entry is %d, and then %d", before, l.common(3))
	}
}

func TestALateRoundIsKeptForAChangeThatIsNew(t *testing.T) {
	for second, want := range map[Change]int{ChangeLead: 1, ChangeMove: 2} {
		synctest.Test(t, func(t *testing.T) {
			members := newFakeMembers(t, newFake(), 3)
			d := newEventLog(time.Now(), io.Discard)
			d.leader.Store(2)
			m := &nemesis{cluster: members, operator: members, eventLog: d, reserved: newNodeReservations()}
			round := func(c Change) Round { return Round{Faults: []Fault{{Kind: KindMembers, Change: c}}, End: seconds(1)} }
			err := m.run(t.Context(), Plan{Rounds: []Round{round(ChangeLead), round(second)}})
			if _, got := d.count(KindMembers); got != want || err != nil {
				t.Errorf("with %s in the late round: %d faults, %v", second, got, err)
			}
		})
	}
}
