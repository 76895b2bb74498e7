package client

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"ticketing/proto"
)

// allConnected is when a client has had the time to connect to three members.
const allConnected = firstSpareDelay + furtherSpareDelayMax + time.Second

// playedCluster answers like the members of a cluster, which are numbered from 0. It is for what only Go needs,
// where a test must reach into the client or its sockets.
type playedCluster struct {
	env   *testEnv
	addrs []string // at which the client dials them
	names []string // by which they name each other

	mu       sync.Mutex
	leader   int              // as all members believe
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
		case leader != member:
			s.send(moved(r, c.names[leader]))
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
