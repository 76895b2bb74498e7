package client

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"testing"
	"time"
)

const ofMember = 0 // in place of a store's ID

// machines plays a server at each of memberAddrs that has been started.
type machines struct {
	env *testEnv

	mu       sync.Mutex
	stores   map[string]uint64
	sessions map[*session]string
}

func withMachines(t *testing.T, given []string, test func(t *testing.T, m *machines)) {
	withEnv(t, given, func(t *testing.T, env *testEnv) {
		m := &machines{env: env, stores: map[string]uint64{}, sessions: map[*session]string{}}
		env.greet = func(s *session, addr string) bool {
			m.mu.Lock()
			s.offers.Standalone, m.sessions[s] = m.stores[addr], addr
			m.mu.Unlock()
			return s.handshake()
		}
		test(t, m)
	})
}

func (m *machines) start(machine int, store uint64) {
	m.stop(machine)
	m.mu.Lock()
	m.stores[memberAddrs[machine]] = store
	m.mu.Unlock()
	m.env.serve(memberAddrs[machine], func(s *session) {
		s.sendKeepAlives()
		grantAll(s)
	})
}

func (m *machines) stop(machine int) {
	m.env.serve(memberAddrs[machine], nil)
	m.mu.Lock()
	defer m.mu.Unlock()
	for s, addr := range m.sessions {
		if addr == memberAddrs[machine] {
			s.nc.Close()
		}
	}
}

func (m *machines) wantGrant(within time.Duration) {
	t, began := m.env.t, m.env.elapsed()
	t.Helper()
	lock, err := m.env.client.TryAcquire(t.Context(), "free")
	if took := m.env.elapsed() - began; err != nil || took > within {
		t.Fatalf("a free key has taken %v: %v", took, err)
	}
	wantErrors(t, lock.Release(t.Context()))
}

func (m *machines) wantRefusal() {
	t, began := m.env.t, m.env.elapsed()
	t.Helper()
	_, err := m.env.client.Acquire(t.Context(), "free")
	if took := m.env.elapsed() - began; !errors.Is(err, ErrUnavailable) || !strings.Contains(err.Error(), "is a standalone server, and 127.0.0.") || took > time.Second {
		t.Fatalf("the error after %v is %v", took, err)
	}
}

func TestAStandaloneServerBesideAnotherServerGrantsNothing(t *testing.T) {
	for name, other := range map[string]uint64{"a standalone one": 2, "a member": ofMember} {
		t.Run(name, func(t *testing.T) {
			withMachines(t, memberAddrs, func(t *testing.T, m *machines) {
				m.start(0, 1)
				m.start(2, other)
				m.wantRefusal()
				_, err := m.env.client.AcquireAs(t.Context(), "id", []string{"k"}, time.Minute)
				wantErrors(t, err, ErrUnavailable)
				m.stop(2)
				m.wantRefusal()
				wantErrors(t, m.env.client.SetAddresses(memberAddrs[:1]))
				m.wantGrant(0)
			})
		})
	}
}

func TestAServerThatAppearsLaterStopsAcquiresButNoRenewalOrRelease(t *testing.T) {
	withMachines(t, memberAddrs[:2], func(t *testing.T, m *machines) {
		m.start(0, 1)
		lock := m.env.mustAcquireWith(AutoRenew())
		m.start(1, 2)
		pass(allConnected)
		m.wantRefusal()
		pass(2 * DefaultLease)
		wantErrors(t, lock.Err())
		wantErrors(t, lock.Release(t.Context()))
	})
}

func TestAnAddressThatIsAddedIsGreetedBeforeTheNextAcquire(t *testing.T) {
	for name, store := range map[string]uint64{"another store": 2, "the same store": 1} {
		t.Run(name, func(t *testing.T) {
			withMachines(t, memberAddrs[:1], func(t *testing.T, m *machines) {
				m.start(0, 1)
				m.start(1, store)
				m.wantGrant(0)
				pass(time.Second)
				wantErrors(t, m.env.client.SetAddresses(memberAddrs[:2]))
				if store == 1 {
					m.wantGrant(0)
				} else {
					m.wantRefusal()
				}
			})
		})
	}
}

func TestAClientDoesNotMoveFromOneStandaloneServerToAnother(t *testing.T) {
	for name, store := range map[string]uint64{"another store": 2, "the same store": 1} {
		t.Run(name, func(t *testing.T) {
			withMachines(t, memberAddrs[:2], func(t *testing.T, m *machines) {
				m.start(0, 1)
				m.wantGrant(0)
				m.stop(0)
				if m.start(1, store); store == 1 {
					m.wantGrant(time.Second)
				} else {
					m.wantRefusal()
				}
			})
		})
	}
}

// The second address is slow, so the client still has its old greeting when the survey ends.
func TestOneServerUnderTwoAddressesMayRestartWithANewStore(t *testing.T) {
	for name, first := range map[string]uint64{"in memory": 1, "after a greeting without an ID": ofMember} {
		t.Run(name, func(t *testing.T) {
			withMachines(t, memberAddrs[:2], func(t *testing.T, m *machines) {
				m.env.client.dialer = func(ctx context.Context, addr string) (net.Conn, error) {
					if addr == memberAddrs[1] {
						pass(time.Second)
					}
					return m.env.dial(ctx, addr)
				}
				m.start(0, first)
				m.start(1, first)
				defer m.env.holdInBackground()()
				pass(allConnected)
				m.start(1, 7)
				m.start(0, 7)
				m.wantGrant(time.Second)
				pass(allConnected)
				m.wantGrant(0)
			})
		})
	}
}

func TestASilentAddressCostsOneHeadStartOnce(t *testing.T) {
	withMachines(t, memberAddrs, func(t *testing.T, m *machines) {
		m.env.client.dialer = func(ctx context.Context, addr string) (net.Conn, error) {
			if addr == memberAddrs[1] {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return m.env.dial(ctx, addr)
		}
		m.start(0, 1)
		m.wantGrant(dialHeadStart)
		wantAt(t, "the first grant", m.env.elapsed(), dialHeadStart)
		m.wantGrant(0)
		pass(time.Hour)
		m.wantGrant(0)
	})
}

func TestAStandaloneServerMayGrowIntoACluster(t *testing.T) {
	withMachines(t, memberAddrs, func(t *testing.T, m *machines) {
		m.start(0, 1)
		defer m.env.holdInBackground()()
		for machine := range memberAddrs {
			m.start(machine, ofMember)
			m.wantGrant(time.Second)
			pass(allConnected)
		}
		m.stop(0)
		m.wantGrant(time.Second)
	})
}

func TestTheFirstAcquireOfAClusterGreetsNobodyElse(t *testing.T) {
	withEnv(t, memberAddrs, func(t *testing.T, env *testEnv) {
		env.serve(memberAddrs[0], grantAll)
		env.mustAcquire()
		if others := len(env.dialled(memberAddrs[1])) + len(env.dialled(memberAddrs[2])); others != 0 {
			t.Errorf("it has dialled %d others", others)
		}
	})
}
