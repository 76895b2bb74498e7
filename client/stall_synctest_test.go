package client

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/proto"
)

// slowLookups gives every name the address 127.0.0.1 after d, or fails once broken is set.
func (env *testEnv) slowLookups(d time.Duration) (broken *atomic.Bool) {
	broken = new(atomic.Bool)
	env.client.lookup = func(ctx context.Context, _ string) ([]string, error) {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
		if broken.Load() {
			return nil, errors.New("no such host")
		}
		return []string{"127.0.0.1"}, ctx.Err()
	}
	return broken
}

func TestSlowLookupsOfAllNamesFitIntoASingleTry(t *testing.T) {
	withEnv(t, []string{"a:1", "b:2", "c:3"}, func(t *testing.T, env *testEnv) {
		env.slowLookups(5 * time.Second)
		for _, follower := range []string{"127.0.0.1:1", "127.0.0.1:2"} {
			env.serve(follower, func(s *session) { s.next(); s.send(proto.AppendMoved(nil, "c:3")) })
		}
		env.serve("127.0.0.1:3", grantAll)
		_, err := env.client.TryAcquire(t.Context(), "k")
		wantErrors(t, err)
	})
}

func TestASlowOrBrokenNameServerCostsNoLock(t *testing.T) {
	for _, lookupTime := range []time.Duration{0, 5 * time.Second} {
		withServer(t, func(t *testing.T, env *testEnv) {
			broken := env.slowLookups(lookupTime)
			env.serveInTurn("127.0.0.1:1", func(s *session) { broken.Store(true); s.send(granted(s.want(opX), 5)) }, grantAll)
			wantErrors(t, env.client.Do(t.Context(), "k", workFor(10*time.Second), WithLease(time.Second)))
		})
	}
}

func TestASilentMemberCostsNoShortLock(t *testing.T) {
	withEnv(t, []string{"a:1", "b:1"}, func(t *testing.T, env *testEnv) {
		env.failDials(nil, "b:1")
		env.serve("a:1", func(s *session) { env.serve("a:1", grantAll); s.send(granted(s.want(opX), 5)) })
		wantErrors(t, env.client.Do(t.Context(), "k", workFor(10*time.Second), WithLease(time.Second)))
	})
}

// A server that has waited in vain for the handshake says the same as for a wrong secret.
func TestAStalledHandshakeIsNotAWrongSecret(t *testing.T) {
	withServer(t, func(t *testing.T, env *testEnv) {
		env.serveInTurn("a:1", func(s *session) {
			s.want(opX)
			pass(10 * time.Second)
			s.send(proto.AppendError(nil, proto.AuthFailed))
		}, grantAll)
		wantErrors(t, env.client.Do(t.Context(), "k", workFor(0)))
	})
}

// With mapped ports, members announce addresses that the client does not know.
func TestAWaiterLeavesAVanishedLeaderWhateverAddressIsAnnounced(t *testing.T) {
	withEnv(t, []string{"a:1", "b:1"}, func(t *testing.T, env *testEnv) {
		env.serveInTurn("a:1", (*session).swallow)
		env.serveInTurn("b:1", env.takeOverAt(time.Second, "inside:5225"))
		env.mustAcquire()
		wantAt(t, "acquired", env.elapsed(), time.Second+answerTimeMin)
	})
}

func TestAStalledServerCostsNoWaiterItsPosition(t *testing.T) {
	const stall = answerTime + 2*time.Second
	withServer(t, func(t *testing.T, env *testEnv) {
		env.serve("a:1", func(s *session) {
			env.serve("a:1", func(s *session) { pass(stall - env.elapsed()); grantAll(s) })
			waiter, release := s.want(opX), s.want(proto.OpRelease)
			pass(stall)
			s.send(released(release))
			pass(time.Second)
			s.send(granted(waiter, 5))
			grantAll(s)
		})
		token := make(chan uint64)
		go func() { token <- env.mustAcquire().Token() }()
		synctest.Wait()
		wantErrors(t, env.client.Release(t.Context(), "k", 4))
		if got := <-token; got != 5 {
			t.Errorf("granted with token %d, and it was next for 5", got)
		}
	})
}

// When a paused process goes on, its alarms ring while the reader takes in the answers.
func TestAnAnswerThatComesJustAsItIsLateCostsNoWaiterItsPosition(t *testing.T) {
	withServer(t, func(t *testing.T, env *testEnv) {
		env.serveInTurn("a:1", func(s *session) {
			waiter := s.want(opX)
			s.send(notHeld(s.want(proto.OpRelease)))
			pass(time.Second)
			s.send(granted(waiter, 5))
			s.wantEnd()
		})
		result := make(chan error)
		go func() {
			_, err := env.client.Acquire(t.Context(), "k")
			result <- err
		}()
		synctest.Wait()
		cn := env.client.pool.current.Load()
		answered := cn.send(probe([]string{"k"}))
		synctest.Wait()
		cn.answerIsLate(answered, 0)
		wantErrors(t, <-result)
	})
}

func TestConfirmingALateGrantEndsWithTheCallsDeadline(t *testing.T) {
	withServer(t, func(t *testing.T, env *testEnv) {
		env.serveInTurn("a:1", func(s *session) {
			r := s.want(opX)
			pass(3 * time.Second)
			s.send(granted(r, 5))
		})
		wantErrors(t, env.client.Do(t.Context(), "k", workFor(0), WithWait(time.Second), WithLease(20*time.Second)), ErrUnavailable)
		wantAt(t, "gave up", env.elapsed(), time.Second+retryTime)
	})
}
