package client

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"ticketing/internal/caller"
	"ticketing/proto"
)

// takeOverAt is a follower that becomes the leader at the given time, and announces that under a name.
func (env *testEnv) takeOverAt(at time.Duration, name string) func(*session) {
	return func(s *session) {
		pass(at - env.elapsed())
		s.send(proto.AppendLeader(nil, name))
		grantAll(s)
	}
}

// announceAt is a follower that names leader at the given time, and redirects a request there.
func (env *testEnv) announceAt(at time.Duration, leader string) func(*session) {
	return func(s *session) {
		pass(at - env.elapsed())
		s.send(proto.AppendLeader(nil, leader))
		if _, ok := s.next(); ok {
			s.send(proto.AppendMoved(nil, leader))
		}
	}
}

func TestAWaiterLeavesAVanishedLeaderWhenAnotherIsAnnounced(t *testing.T) {
	withEnv(t, []string{"a:1", "b:1"}, func(t *testing.T, env *testEnv) {
		first := make(chan proto.Request, 1)
		env.serveInTurn("a:1", func(s *session) { first <- s.want(opX); s.swallow() }, (*session).wantEnd)
		env.serveInTurn("b:1", func(s *session) {
			pass(time.Second - env.elapsed())
			s.send(proto.AppendLeader(nil, "b:1"))
			s.send(notHeld(s.want(proto.OpRelease)))
			r := s.want(opX)
			if r.Owner != (<-first).Owner || r.Try != 1 || r.WaitMillis != 8800 {
				t.Errorf("got %+v", r)
			}
			s.send(granted(r, 5))
			s.wantEnd()
		})
		env.mustAcquire()
		wantAt(t, "acquired", env.elapsed(), time.Second+answerTimeMin)
		if pass(spareDelayMax); len(env.dialled("a:1")) != 2 {
			t.Error("the second connection stayed with the new leader")
		}
	})
}

// useName makes these the IP addresses of the client's one name. The members' own names are
// a.test for the first, b.test for the second, and so on.
func (env *testEnv) useName(ips ...string) {
	env.client.lookup = func(_ context.Context, host string) ([]string, error) {
		if member := strings.TrimSuffix(host, ".test"); len(member) == 1 {
			return []string{ips[member[0]-'a']}, nil
		}
		return ips, nil
	}
}

// changeName gives the client's one name other IP addresses, as soon as any time has passed.
func (env *testEnv) changeName(before, after []string) {
	env.client.lookup = func(context.Context, string) ([]string, error) {
		if env.elapsed() == 0 {
			return before, nil
		}
		return after, nil
	}
}

// grantOnce is a leader that grants one acquire, and then keeps the connection alive.
func grantOnce(s *session) {
	s.send(granted(s.want(opX), 5))
	s.idle()
}

func TestAWaiterLeavesAVanishedLeaderWithOneNameForAllMembers(t *testing.T) {
	withEnv(t, []string{"locks.test:1"}, func(t *testing.T, env *testEnv) {
		env.useName("127.0.0.1", "127.0.0.2")
		env.serveInTurn("127.0.0.1:1", (*session).swallow, (*session).wantEnd)
		env.serveInTurn("127.0.0.2:1", env.takeOverAt(time.Second, "b.test:1"))
		env.mustAcquire()
		wantAt(t, "acquired", env.elapsed().Truncate(answerTimeMin), time.Second+answerTimeMin)
		if pass(spareDelayMax); len(env.dialled("127.0.0.1:1")) != 2 {
			t.Error("the second connection stayed with the new leader")
		}
	})
}

func TestTheOtherIPVersionOfANameIsNoSecondMember(t *testing.T) {
	withEnv(t, []string{"localhost:1"}, func(t *testing.T, env *testEnv) {
		env.useName("127.0.0.1", "::1")
		env.serve("127.0.0.1:1", grantAll)
		env.mustAcquire()
		if pass(time.Second); len(env.dials) != 1 {
			t.Errorf("it has dialled %v", env.dials)
		}
	})
}

// Members are added to the name after the first one's last restart, so no connection breaks.
func TestTheSecondConnectionFindsAMemberThatIsAddedToTheName(t *testing.T) {
	withEnv(t, []string{"locks.test:1"}, func(t *testing.T, env *testEnv) {
		env.changeName([]string{"127.0.0.1"}, []string{"127.0.0.1", "127.0.0.2"})
		env.serveInTurn("127.0.0.1:1", grantOnce)
		env.serve("127.0.0.2:1", (*session).idle)
		env.mustAcquire()
		if pass(spareLookupEvery + idleCheckEvery + time.Second); len(env.dialled("127.0.0.2:1")) != 1 {
			t.Errorf("the new member was dialled at %v", env.dialled("127.0.0.2:1"))
		}
	})
}

func TestTheSecondConnectionFindsAMemberThatIsAddedToTheList(t *testing.T) {
	withEnv(t, []string{"a:1"}, func(t *testing.T, env *testEnv) {
		env.serveInTurn("a:1", grantOnce)
		env.serve("b:1", (*session).idle)
		env.mustAcquire()
		pass(time.Second)
		wantErrors(t, env.client.SetAddresses([]string{"a:1", "b:1"}))
		if pass(time.Second); len(env.dialled("b:1")) != 1 {
			t.Errorf("the new member was dialled at %v", env.dialled("b:1"))
		}
	})
}

func TestTheSecondConnectionAvoidsAnAddressThatHasLeftTheName(t *testing.T) {
	withEnv(t, []string{"locks.test:1"}, func(t *testing.T, env *testEnv) {
		env.changeName([]string{"127.0.0.1", "127.0.0.2"}, []string{"127.0.0.1", "127.0.0.3"})
		env.serveInTurn("127.0.0.1:1", grantOnce)
		env.serve("127.0.0.2:1", func(*session) { pass(time.Second) }) // the first spare comes while the first lookup is fresh
		env.serve("127.0.0.3:1", (*session).idle)
		env.mustAcquire()
		pass(2*time.Second + spareDelayMax)
		if old, next := env.dialled("127.0.0.2:1"), env.dialled("127.0.0.3:1"); len(old) != 1 || len(next) != 1 {
			t.Errorf("the old address was dialled at %v, and the new one at %v", old, next)
		}
	})
}

func TestARefusalOfTheSecondConnectionIsNotBlamedForALoss(t *testing.T) {
	withEnv(t, []string{"a:1", "b:1"}, func(t *testing.T, env *testEnv) {
		env.serveInTurn("a:1", func(s *session) { s.send(granted(s.want(opX), 5)); s.swallow() })
		env.serveInTurn("b:1", func(s *session) { s.send(proto.AppendError(nil, proto.AuthFailed)) })
		err := env.client.Do(t.Context(), "k", untilCancelled, WithLease(3*time.Second))
		if wantErrors(t, err, ErrLost, ErrUnavailable); errors.Is(err, ErrAuth) {
			t.Errorf("the leader fell silent, but the error is %v", err)
		}
	})
}

// grantAfterASlowProbe is a leader that needs longer for a probe than a deposed one gets.
func grantAfterASlowProbe(s *session) {
	waiter, probe := s.want(opX), s.want(proto.OpRelease)
	pass(2 * answerTimeMin)
	s.send(notHeld(probe), granted(waiter, 5))
	s.wantEnd()
}

// A member that restarts announces the leader when it learns of it.
func TestASlowLeaderThatIsAnnouncedByItsOwnNameCostsNoPosition(t *testing.T) {
	withEnv(t, []string{"locks.test:1"}, func(t *testing.T, env *testEnv) {
		env.useName("127.0.0.1", "127.0.0.2")
		env.serveInTurn("127.0.0.1:1", grantAfterASlowProbe)
		env.serveInTurn("127.0.0.2:1", env.announceAt(time.Second, "a.test:1"))
		_, err := env.acquire(t.Context(), "k", 10*time.Second, 30*time.Second)
		wantErrors(t, err)
	})
}

func TestANameForSeveralMachinesDoesNotKeepAWaiterAtAVanishedLeader(t *testing.T) {
	for _, announced := range []string{"all.test:1", "locks.test:1"} {
		t.Run(announced, func(t *testing.T) {
			withEnv(t, []string{"locks.test:1"}, func(t *testing.T, env *testEnv) {
				env.useName("127.0.0.1", "127.0.0.2")
				env.serveInTurn("127.0.0.1:1", (*session).swallow, (*session).wantEnd)
				env.serveInTurn("127.0.0.2:1", env.takeOverAt(time.Second, announced))
				env.mustAcquire()
				wantAt(t, "acquired", env.elapsed().Truncate(answerTimeMin), time.Second+answerTimeMin)
			})
		})
	}
}

func TestASlowLeaderWithBothIPVersionsCostsNoPosition(t *testing.T) {
	withEnv(t, []string{"127.0.0.1:1", "127.0.0.2:1"}, func(t *testing.T, env *testEnv) {
		env.client.lookup = func(_ context.Context, host string) ([]string, error) {
			if host == "a.test" {
				return []string{"127.0.0.1", "::1"}, nil
			}
			return []string{host}, nil
		}
		env.serveInTurn("127.0.0.1:1", grantAfterASlowProbe)
		env.serveInTurn("127.0.0.2:1", env.announceAt(time.Second, "a.test:1"))
		env.mustAcquire()
	})
}

func TestAnOutdatedAnnouncementCostsNoPosition(t *testing.T) {
	withEnv(t, []string{"a:1", "b:1"}, func(t *testing.T, env *testEnv) {
		env.serveInTurn("a:1", func(s *session) {
			r := s.want(opX)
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
			return addr == "a:1" && env.elapsed() > 0 || s.handshake()
		}
		env.serveInTurn("a:1", func(s *session) { s.send(granted(s.want(opX), 5)); s.swallow() }, (*session).swallow)
		env.serve("b:1", func(s *session) {
			if env.elapsed() >= elected {
				grantAll(s)
				return
			}
			if _, ok := s.next(); ok { // the spare is passed over, and closed unused
				s.send(proto.AppendMoved(nil, "a:1"))
			}
		})
		lock, err := env.client.TryAcquire(t.Context(), "k", WithLease(lease), WithStopBefore(0))
		wantErrors(t, err)
		wantErrors(t, lock.Hold(t.Context(), func(ctx context.Context) error {
			pass(3 * lease)
			return context.Cause(ctx)
		}))
	})
}

func TestAReleaseWhoseAnswerWasLostSucceedsIfItWasInTime(t *testing.T) {
	for work, want := range map[time.Duration][]error{0: nil, time.Second: {ErrNotHeld, ErrUnknownOutcome}} {
		withEnv(t, []string{"a:1"}, func(t *testing.T, env *testEnv) {
			env.serveInTurn("a:1", func(s *session) { s.send(granted(s.want(opX), 5)); s.want(proto.OpRelease) },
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
			withEnv(t, []string{"a:1"}, func(t *testing.T, env *testEnv) {
				env.serveInTurn("a:1", func(s *session) { s.send(granted(s.want(opX), 5)) })
				time.AfterFunc(from+lease*4/10, func() { env.serve("a:1", grantAll) })
				aQuarter := func(lease time.Duration) time.Duration { return lease / 4 }
				lock, err := env.client.TryAcquire(t.Context(), "k", WithLease(lease), caller.Option[AcquireOption](caller.Options{Notice: aQuarter}))
				wantErrors(t, err)
				lock.Hold(t.Context(), func(context.Context) error { <-lock.Renewed(); return nil })
				if left := guaranteedPart(lease) - env.elapsed(); left <= lease/4 {
					t.Errorf("lease %v, outage after %v: renewed with only %v left", lease, from, left)
				}
			})
		}
	}
}
