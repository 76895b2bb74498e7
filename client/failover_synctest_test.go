package client

import (
	"context"
	"testing"
	"time"

	"ticketing/proto"
)

// announceAt is a follower that names leader at the given time.
func (env *testEnv) announceAt(at time.Duration, leader string) func(*session) {
	return func(s *session) {
		pass(at - env.elapsed())
		s.send(proto.AppendLeader(nil, leader))
		s.wantEnd()
	}
}

func TestAWaiterLeavesAVanishedLeaderWhenAnotherIsAnnounced(t *testing.T) {
	withExtendedEnv(t, []string{"a:1", "b:1"}, func(t *testing.T, env *testEnv) {
		first := make(chan proto.Request, 1)
		env.serveInTurn("a:1", func(s *session) { first <- s.want(opQ); s.swallow() }, (*session).wantEnd)
		env.serveInTurn("b:1", env.announceAt(time.Second, "b:1"), func(s *session) {
			r := s.want(opQ)
			if r.Owner != (<-first).Owner || r.Try != 1 || r.WaitMillis != 8800 {
				t.Errorf("got %+v", r)
			}
			s.send(granted(r, 5))
			s.wantEnd()
		})
		env.mustAcquire()
		wantAt(t, "acquired", env.elapsed(), time.Second+answerTimeMin)
		if len(env.dialled("a:1")) != 2 {
			t.Error("the second connection stayed with the new leader")
		}
	})
}

// useName makes these the IP addresses of the client's one name.
func (env *testEnv) useName(ips ...string) {
	env.client.lookup = func(context.Context, string) ([]string, error) { return ips, nil }
}

func TestAWaiterLeavesAVanishedLeaderWithOneNameForAllMembers(t *testing.T) {
	withExtendedEnv(t, []string{"locks.test:1"}, func(t *testing.T, env *testEnv) {
		env.useName("127.0.0.1", "127.0.0.2")
		env.serveInTurn("127.0.0.1:1", (*session).swallow, (*session).wantEnd)
		env.serveInTurn("127.0.0.2:1", env.announceAt(time.Second, "b.test:1"), grantAll)
		env.mustAcquire()
		wantAt(t, "acquired", env.elapsed().Truncate(answerTimeMin), time.Second+answerTimeMin)
		if pass(time.Second); len(env.dialled("127.0.0.1:1")) != 2 {
			t.Error("the second connection stayed with the new leader")
		}
	})
}

func TestTheOtherIPVersionOfANameIsNoSecondMember(t *testing.T) {
	withExtendedEnv(t, []string{"localhost:1"}, func(t *testing.T, env *testEnv) {
		env.useName("127.0.0.1", "::1")
		env.serve("127.0.0.1:1", grantAll)
		env.mustAcquire()
		if pass(time.Second); len(env.dials) != 1 {
			t.Errorf("it has dialled %v", env.dials)
		}
	})
}

func TestAnOutdatedAnnouncementCostsNoPosition(t *testing.T) {
	withExtendedEnv(t, []string{"a:1", "b:1"}, func(t *testing.T, env *testEnv) {
		env.serveInTurn("a:1", func(s *session) {
			r := s.want(opQ)
			s.send(notHeld(s.want(proto.OpRelease)))
			pass(time.Second)
			s.send(granted(r, 5))
		})
		env.serveInTurn("b:1", env.announceAt(time.Second, "b:1"))
		env.mustAcquire()
	})
}

// The renewal is redirected to the vanished leader, and hangs in the handshake.
func TestAShortLeaseSurvivesAVanishedLeader(t *testing.T) {
	const lease, elected = 2 * time.Second, 1700 * time.Millisecond
	withEnv(t, []string{"a:1", "b:1"}, func(t *testing.T, env *testEnv) {
		env.greet = func(s *session, addr string) bool {
			s.extended = true
			return addr == "a:1" && env.elapsed() > 0 || s.handshake()
		}
		env.serveInTurn("a:1", func(s *session) { s.send(granted(s.want(opQ), 5)); s.swallow() }, (*session).swallow)
		env.serveInTurn("b:1", env.announceAt(elected, "b:1"), func(s *session) {
			env.serve("b:1", grantAll)
			s.want(proto.OpRenew)
			s.send(proto.AppendMoved(nil, "a:1"))
		})
		lock, err := env.acquire(t.Context(), "k", 0, lease)
		wantErrors(t, err)
		wantErrors(t, lock.Hold(t.Context(), func(ctx context.Context) error {
			pass(3 * lease)
			return context.Cause(ctx)
		}))
	})
}

func TestAReleaseWhoseAnswerWasLostSucceedsIfItWasInTime(t *testing.T) {
	for work, want := range map[time.Duration][]error{0: nil, time.Second: {ErrNotHeld, ErrUnknownOutcome}} {
		withExtendedEnv(t, []string{"a:1"}, func(t *testing.T, env *testEnv) {
			env.serveInTurn("a:1", func(s *session) { s.send(granted(s.want(opQ), 5)); s.want(proto.OpRelease) },
				func(s *session) { s.send(notHeld(s.want(proto.OpRelease))) })
			lock, err := env.acquire(t.Context(), "k", 0, time.Second)
			wantErrors(t, err)
			pass(work)
			wantErrors(t, lock.Release(t.Context()), want...)
		})
	}
}

// ticket run stops its command when a quarter of the lease is left.
func TestAServerMayBeAwayForFourTenthsOfALease(t *testing.T) {
	for _, lease := range []time.Duration{time.Second, 30 * time.Second, 2 * time.Minute} {
		for from := lease / 3; from > 0; from -= lease / 30 {
			withExtendedEnv(t, []string{"a:1"}, func(t *testing.T, env *testEnv) {
				env.serveInTurn("a:1", func(s *session) { s.send(granted(s.want(opQ), 5)) })
				time.AfterFunc(from+lease*4/10, func() { env.serve("a:1", grantAll) })
				lock, err := env.acquire(t.Context(), "k", 0, lease)
				wantErrors(t, err)
				lock.Hold(t.Context(), func(context.Context) error { <-lock.Renewed(); return nil })
				if left := guaranteedPart(lease) - env.elapsed(); left <= lease/4 {
					t.Errorf("lease %v, outage after %v: renewed with only %v left", lease, from, left)
				}
			})
		}
	}
}
