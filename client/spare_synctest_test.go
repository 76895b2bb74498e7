package client

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"ticketing/proto"
)

// allConnected is when a client has had the time to connect to three members.
const allConnected = firstSpareDelay + furtherSpareDelayMax + time.Second

// takenWait is when a playedCluster ends the wait for the key "taken".
const takenWait = allConnected + 2*idleTime

var threeIPs = []string{"127.0.0.1", "127.0.0.2", "127.0.0.3"}

// playedCluster answers like the members of a cluster, which are numbered from 0.
type playedCluster struct {
	env   *testEnv
	addrs []string // at which the client dials them
	names []string // by which they name each other

	mu       sync.Mutex
	leader   int              // as all members believe; -1 if there is none
	sessions map[*session]int // the open ones, each with its member
}

// withCluster runs test for each way in which a client can know three members. The first of them leads.
func withCluster(t *testing.T, test func(t *testing.T, c *playedCluster)) {
	addrs, ownNames := []string{"127.0.0.1:1", "127.0.0.2:1", "127.0.0.3:1"}, []string{"a.test:1", "b.test:1", "c.test:1"}
	for way, known := range map[string]struct{ given, names []string }{
		"a list":       {addrs, addrs},
		"one name":     {[]string{"locks.test:1"}, ownNames},
		"mapped ports": {addrs, []string{"127.0.0.1:9", "127.0.0.2:9", "127.0.0.3:9"}},
	} {
		t.Run(way, func(t *testing.T) {
			withEnv(t, known.given, func(t *testing.T, env *testEnv) {
				env.useName(threeIPs...)
				c := &playedCluster{env: env, addrs: addrs, names: known.names, sessions: map[*session]int{}}
				for member := range addrs {
					c.start(member)
				}
				test(t, c)
			})
		})
	}
}

func (c *playedCluster) start(member int) {
	c.env.serve(c.addrs[member], func(s *session) { c.serve(s, member) })
}

func (c *playedCluster) serve(s *session, member int) {
	c.mu.Lock()
	c.sessions[s] = member
	c.mu.Unlock()
	s.sendKeepAlives()
	for r, ok := s.next(); ok; r, ok = s.next() {
		c.mu.Lock()
		leader := c.leader
		c.mu.Unlock()
		switch {
		case r.Op == 0:
		case leader < 0:
			s.send(proto.AppendError(nil, proto.NoLeader))
		case leader != member:
			s.send(moved(r, c.names[leader]))
		case r.Op == opX && string(r.Key) == "taken":
			answer := timedOut(r)
			time.AfterFunc(takenWait, func() { s.send(answer) })
		default:
			s.send(map[proto.Op][]byte{opX: granted(r, 5), proto.OpRenew: kept(r), proto.OpRelease: released(r), proto.OpRelay: notHeld(r)}[r.Op])
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.sessions, s)
}

// open returns the connections of the members that are chosen, or of all.
func (c *playedCluster) open(members ...int) (open []*session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for s, member := range c.sessions {
		if len(members) == 0 || slices.Contains(members, member) {
			open = append(open, s)
		}
	}
	return open
}

func (c *playedCluster) kill(member int) {
	c.env.serve(c.addrs[member], nil)
	for _, s := range c.open(member) {
		s.nc.Close()
	}
}

func (c *playedCluster) believe(leader int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.leader = leader
}

func (c *playedCluster) elect(leader int) {
	c.believe(leader)
	for _, s := range c.open() {
		s.send(proto.AppendLeader(nil, c.names[leader]))
	}
}

func (c *playedCluster) wantDials(want ...int) {
	c.env.t.Helper()
	for member, n := range want {
		if dials := c.env.dialled(c.addrs[member]); n >= 0 && len(dials) != n {
			c.env.t.Errorf("member %d was dialled at %v, want %d times", member, dials, n)
		}
	}
}

// holdInBackground keeps a lock until the test ends, and fails the test if it is lost before.
func (env *testEnv) holdInBackground() (stop func()) {
	// The search aims at the time to stop, and the tests count on a whole lease.
	lock, ended := env.mustAcquireFixed(WithWait(10*time.Second), WithStopBefore(0)), make(chan error)
	ctx, cancel := context.WithCancel(env.t.Context())
	go func() { ended <- lock.Hold(ctx, func(ctx context.Context) error { <-ctx.Done(); return nil }) }()
	return func() {
		wantErrors(env.t, lock.Err())
		cancel()
		<-ended
		wantErrors(env.t, lock.Release(env.t.Context()))
	}
}

// withConnectedHolder is withCluster for a client that holds a lock, and has connected to all members.
func withConnectedHolder(t *testing.T, test func(t *testing.T, c *playedCluster)) {
	withCluster(t, func(t *testing.T, c *playedCluster) {
		defer c.env.holdInBackground()()
		pass(allConnected)
		test(t, c)
	})
}

func TestAClientConnectsToEveryMemberOnlyIfItLivesLong(t *testing.T) {
	withCluster(t, func(t *testing.T, c *playedCluster) {
		stop := c.env.holdInBackground()
		if pass(furtherSpareDelayMin); len(c.open()) != 2 {
			t.Errorf("a young client has %d connections", len(c.open()))
		}
		pass(10 * time.Minute)
		c.wantDials(1, 1, 1)
		if stop(); len(c.open()) != 3 {
			t.Errorf("an old client has %d connections", len(c.open()))
		}
		if pass(idleTime + idleCheckEvery + lingerTime); len(c.open()) != 0 {
			t.Errorf("an idle client has %d connections", len(c.open()))
		}
	})
}

func TestAnElectionCostsNoHandshakeWithTheMembersThatStay(t *testing.T) {
	for _, next := range []int{1, 2} {
		for _, hasCaller := range []bool{false, true} {
			t.Run(fmt.Sprint("member ", next, ", caller ", hasCaller), func(t *testing.T) {
				withConnectedHolder(t, func(t *testing.T, c *playedCluster) {
					c.kill(0) // the others go on naming it for a while
					time.AfterFunc(500*time.Millisecond, func() { c.believe(-1) })
					time.AfterFunc(4*time.Second, func() { c.elect(next) })
					if hasCaller {
						_, err := c.env.client.TryAcquire(t.Context(), "other")
						wantErrors(t, err)
						wantAt(t, "acquired", c.env.elapsed(), allConnected+4*time.Second)
					}
					pass(time.Minute)
					c.wantDials(-1, 1, 1)
				})
			})
		}
	}
}

func TestSparesStayWhileTheirMembersNameADeadLeaderForLong(t *testing.T) {
	withConnectedHolder(t, func(t *testing.T, c *playedCluster) {
		c.kill(0)
		time.AfterFunc(2*secondDialTime, func() { c.elect(1) })
		_, err := c.env.client.TryAcquire(t.Context(), "other")
		wantErrors(t, err)
		if !strings.HasSuffix(c.names[0], ":9") { // with mapped ports, the client cannot tell the members from a balancer
			c.wantDials(-1, 1, 1)
		}
	})
}

func TestAProbeFindsALeaderThatIsNotAnnounced(t *testing.T) {
	withConnectedHolder(t, func(t *testing.T, c *playedCluster) {
		c.believe(2)
		c.kill(0)
		pass(time.Minute)
		c.wantDials(-1, 1, 1)
	})
}

func TestACallerLearnsFromProbesThatThereIsNoLeader(t *testing.T) {
	withConnectedHolder(t, func(t *testing.T, c *playedCluster) {
		c.believe(-1)
		c.kill(0)
		_, err := c.env.client.TryAcquire(t.Context(), "other")
		wantErrors(t, err, ErrUnavailable, ErrNoLeader)
		c.wantDials(-1, 1, 1)
		c.elect(1)
	})
}

// A request leaves the search after each refusal, and a caller between its calls. Neither makes the client idle.
func TestSparesStayBetweenTriesUntilTheClientIsIdle(t *testing.T) {
	withCluster(t, func(t *testing.T, c *playedCluster) {
		c.kill(0) // the others go on naming it
		failAndPause := func() {
			_, err := c.env.client.TryAcquire(t.Context(), "k")
			wantErrors(t, err, ErrUnavailable)
			pass(2 * idleCheckEvery)
		}
		failAndPause()
		first, second := len(c.env.dialled(c.addrs[1])), len(c.env.dialled(c.addrs[2]))
		for range 5 {
			failAndPause()
		}
		// With mapped ports the client cannot tell the members from a balancer, so it closes a spare that names a stranger.
		if !strings.HasSuffix(c.names[0], ":9") {
			c.wantDials(-1, first, second)
		}
		if pass(idleTime); len(c.open()) != 0 {
			t.Errorf("an idle client has %d connections", len(c.open()))
		}
	})
}

func TestTheOnlySpareIsReplacedSoonAndAFurtherOneSlowly(t *testing.T) {
	withConnectedHolder(t, func(t *testing.T, c *playedCluster) {
		restart := func(member int) { c.kill(member); c.start(member) }
		restart(1)
		pass(furtherSpareDelayMin - time.Millisecond)
		c.wantDials(1, 1, 1)
		restart(2)
		if pass(spareDelayMax); len(c.open(1, 2)) != 1 {
			t.Errorf("%d spares", len(c.open(1, 2)))
		}
		pass(furtherSpareDelayMax)
		c.wantDials(1, 2, 2)
	})
}

func TestASpareWhoseProbeIsUnansweredIsDialledAgainAndHoldsUpNoClose(t *testing.T) {
	withEnv(t, []string{"a:1", "b:1"}, func(t *testing.T, env *testEnv) {
		env.serveInTurn("a:1", func(s *session) { grantAndLeave(s); pass(time.Second) })
		env.serveInTurn("b:1", (*session).swallow, grantAll)
		env.mustAcquire()
		pass(time.Second + time.Millisecond)
		_, err := env.client.TryAcquire(t.Context(), "other")
		wantErrors(t, err)
		before := env.elapsed()
		env.client.Close()
		wantAt(t, "closed", env.elapsed(), before)
	})
}

func TestTheNamedLeaderIsReachedInTheIPVersionOfItsSpare(t *testing.T) {
	for range 10 { // the spare goes to either version
		withEnv(t, []string{"127.0.0.1:1", "both.test:1"}, func(t *testing.T, env *testEnv) {
			env.useName("127.0.0.2", "::1")
			env.serveInTurn("127.0.0.1:1", func(s *session) { grantAndLeave(s); pass(time.Second) })
			env.serve("127.0.0.2:1", env.takeOverAt(time.Second/2, "both.test:1"))
			env.serve("[::1]:1", env.takeOverAt(time.Second/2, "both.test:1"))
			defer env.holdInBackground()()
			if pass(15 * time.Second); len(env.dialled("127.0.0.2:1"))+len(env.dialled("[::1]:1")) != 1 {
				t.Errorf("it has dialled %v", env.dials)
			}
		})
	}
}

// lead is a healthy leader.
func lead(s *session) {
	s.sendKeepAlives()
	grantAll(s)
}

func TestABalancerWithManyAddressesGetsNoFurtherSpare(t *testing.T) {
	withEnv(t, []string{"balancer.test:1"}, func(t *testing.T, env *testEnv) {
		env.useName(threeIPs...)
		for _, ip := range threeIPs {
			env.serve(ip+":1", lead)
		}
		defer env.holdInBackground()()
		if pass(10 * time.Minute); len(env.dials) != 2 {
			t.Errorf("it has dialled %v", env.dials)
		}
	})
}

func TestASpareThatABalancerHasTiedToAFormerLeaderIsGivenUp(t *testing.T) {
	withEnv(t, []string{"balancer.test:1"}, func(t *testing.T, env *testEnv) {
		env.useName(threeIPs[:2]...)
		env.serveInTurn("127.0.0.1:1", func(s *session) { grantAndLeave(s); pass(time.Second) })
		env.serveInTurn("127.0.0.2:1", func(s *session) {
			s.sendKeepAlives()
			for r, ok := s.next(); ok; r, ok = s.next() {
				if r.Op != 0 {
					s.send(moved(r, "127.0.0.9:1"))
				}
			}
		}, lead)
		defer env.holdInBackground()()
		pass(time.Minute)
	})
}

// The members name the leader by an address that the client does not know, so it has to try each. On a long round trip,
// the head start of a probe ends before its answer comes, and a dial to the former leader may open first.
func TestADialToAFollowerDoesNotOutrunTheProbeOfTheLeaderAgainAndAgain(t *testing.T) {
	for _, tripsPerDial := range []float64{0.7, 1.5, 3.5} {
		for roundTrip := 200 * time.Millisecond; roundTrip <= time.Second; roundTrip += 50 * time.Millisecond {
			for _, successor := range memberAddrs[1:] {
				withEnv(t, memberAddrs, func(t *testing.T, env *testEnv) {
					var isElected atomic.Bool
					var firstSession atomic.Pointer[session]
					env.greet = func(s *session, _ string) bool {
						if isElected.Load() {
							pass(time.Duration(tripsPerDial * float64(roundTrip)))
						}
						return s.handshake()
					}
					for _, addr := range memberAddrs {
						env.serve(addr, func(s *session) {
							firstSession.CompareAndSwap(nil, s)
							s.sendKeepAlives()
							for r, ok := s.next(); ok; r, ok = s.next() {
								leader, delay := memberAddrs[0], time.Duration(0)
								if isElected.Load() {
									leader, delay = successor, roundTrip
								}
								answer := map[proto.Op][]byte{opX: granted(r, 5), proto.OpRelease: notHeld(r), proto.OpRelay: notHeld(r), proto.OpWithdraw: withdrawn(r)}[r.Op]
								if addr != leader {
									answer = moved(r, "198.51.100.1:9")
								}
								time.AfterFunc(delay, func() { s.send(answer) })
							}
						})
					}
					_, err := env.client.Acquire(t.Context(), "k", WithLease(time.Hour))
					wantErrors(t, err)
					pass(allConnected)
					isElected.Store(true)
					_ = firstSession.Load().nc.Close()
					ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
					defer cancel()
					if _, err := env.client.Acquire(ctx, "other", WithLease(time.Hour)); err != nil {
						t.Errorf("with a round trip of %v, %v of them for a dial, and the leader %s: %v", roundTrip, tripsPerDial, successor, err)
					}
					pass(5 * time.Second)
				})
			}
		}
	}
}

var changesOfLeader = map[string]func(*playedCluster){
	"it dies":       func(c *playedCluster) { c.kill(0); pass(time.Second); c.elect(1) },
	"it hands over": func(c *playedCluster) { c.elect(1); pass(time.Millisecond); c.kill(0); pass(time.Second) },
}

// Only the leader's connection shows that the client is in use, and the spares must outlast it. On a busy machine, a
// waiter is also between two tries for a while, and a fleet of them would begin their handshakes all at once.
func TestSparesOutlastTheLeaderOfAClientThatIsBetweenTwoRequests(t *testing.T) {
	for event, change := range changesOfLeader {
		t.Run(event, func(t *testing.T) {
			withCluster(t, func(t *testing.T, c *playedCluster) {
				call := func() {
					lock, err := c.env.client.TryAcquire(t.Context(), "k")
					wantErrors(t, err)
					wantErrors(t, lock.Release(t.Context()))
				}
				for c.env.elapsed() < allConnected+2*idleTime {
					call()
					pass(idleTime / 4)
				}
				change(c)
				call()
				c.wantDials(-1, 1, 1)
			})
		})
	}
}

func TestSparesOutlastTheLeaderOfAClientWhoseLongWaitHasJustEnded(t *testing.T) {
	withCluster(t, func(t *testing.T, c *playedCluster) {
		_, err := c.env.acquire(t.Context(), "taken", takenWait, time.Minute)
		wantErrors(t, err, ErrTimeout)
		c.kill(0)
		if pass(idleTime / 2); len(c.open()) != 2 {
			t.Errorf("the client has %d spares, want 2", len(c.open()))
		}
	})
}

// The 30 s of "Idle is free" count from the last call, and a change of leader does not begin them anew.
func TestAChangeOfLeaderDoesNotKeepAnIdleClientConnected(t *testing.T) {
	for event, change := range changesOfLeader {
		t.Run(event, func(t *testing.T) {
			withCluster(t, func(t *testing.T, c *playedCluster) {
				lock := c.env.mustAcquire()
				pass(allConnected)
				wantErrors(t, lock.Release(t.Context()))
				releasedAt := c.env.elapsed()
				pass(idleTime - 2*time.Second)
				change(c)
				if pass(releasedAt + 30*time.Second - c.env.elapsed()); len(c.open()) != 0 {
					t.Errorf("an idle client has %d connections", len(c.open()))
				}
			})
		})
	}
}
