package client

import (
	"errors"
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
