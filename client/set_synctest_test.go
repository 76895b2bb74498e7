package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/proto/wire3"
)

var testFingerprint = strings.Repeat("ab", 32)

// withEnv3 is withEnv with wire 3 servers at addrs: a cluster or a standalone server.
func withEnv3(t *testing.T, addrs []string, test func(t *testing.T, env *testEnv)) {
	fingerprint := testFingerprint
	if len(addrs) == 1 {
		fingerprint = ""
	}
	withEnv(t, []string{"two:1"}, func(t *testing.T, env *testEnv) {
		mode, f, _ := parseFingerprint(fingerprint)
		env.greet = func(s *session, addr string) bool { return s.handshake3(&wire3Codec{addrs, mode, f}, addr) }
		test(t, env)
	}, WithWire3(addrs, fingerprint))
}

// handshake3 is the handshake of the member at addr.
func (s *session) handshake3(as *wire3Codec, addr string) bool {
	h := wire3.Hello{Mode: as.mode, Slot: wire3.NoSlot, Nonce: [16]byte{7}}
	for i := range as.addrs {
		if as.mode == wire3.Cluster && as.addrs[i] == addr {
			h.Slot = uint8(i)
		}
	}
	if _, err := s.nc.Write(wire3.AppendHello(nil, &h)); err != nil {
		return false
	}
	digest := make([]byte, wire3.DigestBytes)
	if _, err := io.ReadFull(s.in, digest); err != nil {
		return false
	}
	if !wire3.CheckDigest([][]byte{[]byte("secret")}, &as.fingerprint, &h, digest) {
		s.t.Errorf("digest %x is wrong", digest)
	}
	_, err := s.nc.Write([]byte{wire3.Accepted})
	return err == nil
}

// next3 reads one request; false when the client has closed the connection.
func (s *session) next3() (r wire3.Request, ok bool) {
	ok = s.frame(func(b []byte) (int, error) {
		n, code, ok := wire3.ParseRequest(b, &r)
		if !ok || code != 0 {
			return 0, fmt.Errorf("code %d", code)
		}
		return n, nil
	})
	for i, key := range r.Keys {
		r.Keys[i] = bytes.Clone(key)
	}
	return r, ok
}

func (s *session) want3(op wire3.Op) wire3.Request {
	s.t.Helper()
	r, ok := s.next3()
	if !ok || r.Op != op {
		s.t.Errorf("server: got request %q (connection open: %v), want %q", r.Op, ok, op)
	}
	return r
}

// wantEnd3 checks that the client closes the connection without another request.
func (s *session) wantEnd3() {
	s.t.Helper()
	if r, ok := s.next3(); ok {
		s.t.Errorf("server: got request %q, want the connection closed", r.Op)
	}
}

// grantAll3 answers everything as if no key were ever held.
func grantAll3(s *session) {
	for token := uint64(100); ; token++ {
		r, ok := s.next3()
		if !ok {
			return
		}
		switch r.Op {
		case wire3.OpAcquire:
			s.send(wire3.AppendAcquired(nil, r.ID, token))
		case wire3.OpAcquireSet:
			s.send(wire3.AppendAcquiredSet(nil, r.ID, token))
		case wire3.OpRelease:
			s.send(wire3.AppendReleased(nil, r.ID))
		case wire3.OpReleaseSet:
			s.send(wire3.AppendReleasedSet(nil, r.ID))
		}
	}
}

func keysOf(r wire3.Request) string { return string(bytes.Join(r.Keys, []byte(" "))) }

func TestASetIsAskedForWholeAndInOrder(t *testing.T) {
	withEnv3(t, []string{"a:1"}, func(t *testing.T, env *testEnv) {
		env.serve("a:1", func(s *session) {
			r := s.want3(wire3.OpAcquireSet)
			if r.Wait != 10 || r.Lease != 30 || keysOf(r) != "a b c" {
				t.Errorf("got %+v %q", r, r.Keys)
			}
			s.send(wire3.AppendAcquiredSet(nil, r.ID, 77))
			r = s.want3(wire3.OpReleaseSet)
			if r.Token != 77 || keysOf(r) != "a b c" {
				t.Errorf("got %+v %q", r, r.Keys)
			}
			s.send(wire3.AppendReleasedSet(nil, r.ID))
			s.wantEnd3()
		})
		set, err := env.client.AcquireSet(t.Context(), []string{"b", "c", "a"}, WithWait(10*time.Second))
		wantErrors(t, err)
		if got := strings.Join(set.Keys(), " "); set.Token() != 77 || got != "a b c" {
			t.Errorf("got token %d of %s", set.Token(), got)
		}
		wantErrors(t, set.Release(t.Context()))
		synctest.Wait()
		select {
		case <-set.Lost():
		default:
			t.Error("not over though released")
		}
	})
}

func TestASetOfOneIsAKey(t *testing.T) {
	withEnv3(t, []string{"a:1"}, func(t *testing.T, env *testEnv) {
		env.serve("a:1", func(s *session) {
			r := s.want3(wire3.OpAcquire)
			s.send(wire3.AppendAcquired(nil, r.ID, 5))
			r = s.want3(wire3.OpRelease)
			s.send(wire3.AppendReleased(nil, r.ID))
			s.wantEnd3()
		})
		set, err := env.client.TryAcquireSet(t.Context(), []string{"k"})
		wantErrors(t, err)
		wantErrors(t, set.Release(t.Context()))
	})
}

func TestAnInvalidSetIsNotSent(t *testing.T) {
	withEnv3(t, []string{"a:1"}, func(t *testing.T, env *testEnv) {
		many := strings.Split("a b c d e f g h i j k l m n o p q", " ")
		for _, keys := range [][]string{nil, {}, {"a\xff", "c"}, {"", "c"}, many} {
			_, err := env.client.TryAcquireSet(t.Context(), keys)
			wantErrors(t, err, ErrArgument)
			wantErrors(t, env.client.ReleaseSet(t.Context(), keys, 1), ErrArgument)
		}
		_, err := env.client.TryAcquireSet(t.Context(), []string{"a", "b"}, WithLease(251*time.Second))
		wantErrors(t, err, ErrArgument)
		wantErrors(t, env.client.ReleaseSet(t.Context(), []string{"a", "b"}, 0), ErrArgument)
	})
	withEnv(t, []string{"a:1"}, func(t *testing.T, env *testEnv) {
		env.serve("a:1", grantAll)
		_, err := env.client.AcquireSet(t.Context(), []string{"a", "b"})
		wantErrors(t, err, ErrArgument)
	})
	for _, fingerprint := range []string{"x", "abcd", strings.Repeat("g", 64)} {
		_, err := New([]string{"a:1"}, WithWire3([]string{"a:1"}, fingerprint))
		wantErrors(t, err, ErrArgument)
	}
}

func TestEachAnswerToASetHasItsError(t *testing.T) {
	for name, c := range map[string]struct {
		reply func(id uint64) []byte
		want  error
	}{
		"timed out":              {func(id uint64) []byte { return wire3.AppendTimedOut(nil, id) }, ErrTimeout},
		"busy":                   {func(id uint64) []byte { return wire3.AppendBusy(nil, id) }, ErrBusy},
		"an odd code":            {func(id uint64) []byte { return wire3.AppendError(nil, id, wire3.BadKeySet) }, ErrProtocol},
		"an answer to a release": {func(id uint64) []byte { return wire3.AppendReleasedSet(nil, id) }, ErrProtocol},
		"one key for a set":      {func(id uint64) []byte { return wire3.AppendAcquired(nil, id, 5) }, ErrProtocol},
		"another's answer":       {func(id uint64) []byte { return wire3.AppendAcquiredSet(nil, id+1, 5) }, ErrProtocol},
	} {
		t.Run(name, func(t *testing.T) {
			withEnv3(t, []string{"a:1"}, func(t *testing.T, env *testEnv) {
				env.serve("a:1", func(s *session) { s.send(c.reply(s.want3(wire3.OpAcquireSet).ID)); s.wantEnd3() })
				_, err := env.client.TryAcquireSet(t.Context(), []string{"a", "b"})
				wantErrors(t, err, c.want)
			})
		})
	}
	for name, reply := range map[string]func(id uint64) []byte{
		"not held":         func(id uint64) []byte { return wire3.AppendNotHeld(nil, id) },
		"holds other keys": func(id uint64) []byte { return wire3.AppendError(nil, id, wire3.GroupMismatch) },
	} {
		t.Run(name, func(t *testing.T) {
			withEnv3(t, []string{"a:1"}, func(t *testing.T, env *testEnv) {
				env.serve("a:1", func(s *session) { s.send(reply(s.want3(wire3.OpReleaseSet).ID)); s.wantEnd3() })
				err := env.client.ReleaseSet(t.Context(), []string{"a", "b"}, 5)
				wantErrors(t, err, ErrNotHeld)
				if errors.Is(err, ErrUnknownOutcome) {
					t.Errorf("the outcome is not open: %v", err)
				}
			})
		})
	}
}

// A follower names the leader's slot, for one request; the others of the connection
// get their own answers.
func TestASetGoesToTheSlotThatLeads(t *testing.T) {
	withEnv3(t, []string{"a:1", "b:1", "c:1"}, func(t *testing.T, env *testEnv) {
		env.serve("a:1", func(s *session) {
			first, second := s.want3(wire3.OpAcquireSet), s.want3(wire3.OpAcquireSet)
			s.send(wire3.AppendAcquiredSet(wire3.AppendMoved(nil, first.ID, 2), second.ID, 7))
			s.wantEnd3()
		})
		env.serve("c:1", grantAll3)
		done := make(chan error)
		for _, key := range []string{"x", "y"} {
			go func() {
				_, err := env.client.AcquireSet(t.Context(), []string{"k", key}, WithWait(time.Second))
				done <- err
			}()
		}
		wantErrors(t, <-done)
		wantErrors(t, <-done)
		if n := len(env.dialled("c:1")); n != 1 {
			t.Errorf("the leader was dialled %d times", n)
		}
	})
}

func TestSetsGoToAnAnnouncedLeader(t *testing.T) {
	withEnv3(t, []string{"a:1", "b:1", "c:1"}, func(t *testing.T, env *testEnv) {
		env.serve("a:1", func(s *session) {
			s.send(wire3.AppendAcquiredSet(wire3.AppendLeader(nil, 1), s.want3(wire3.OpAcquireSet).ID, 5))
			s.wantEnd3()
		})
		env.serve("b:1", grantAll3)
		set, err := env.client.TryAcquireSet(t.Context(), []string{"a", "b"})
		wantErrors(t, err)
		wantErrors(t, set.Release(t.Context()))
		if n := len(env.dialled("b:1")); n != 1 {
			t.Errorf("it was dialled %d times", n)
		}
	})
}

// A request with an unknown outcome is sent again. If no server decides it, the error
// reports that it may have taken effect.
func TestAnIndeterminateSetIsAskedForAgain(t *testing.T) {
	withEnv3(t, []string{"a:1", "b:1", "c:1"}, func(t *testing.T, env *testEnv) {
		env.serve("a:1", func(s *session) {
			s.send(wire3.AppendIndeterminate(nil, s.want3(wire3.OpAcquireSet).ID))
			s.wantEnd3()
		})
		env.serve("b:1", grantAll3)
		_, err := env.client.AcquireSet(t.Context(), []string{"a", "b"}, WithWait(5*time.Second))
		wantErrors(t, err)
	})
	withEnv3(t, []string{"a:1"}, func(t *testing.T, env *testEnv) {
		answer := wire3.AppendIndeterminate
		env.serve("a:1", func(s *session) {
			s.send(answer(nil, s.want3(wire3.OpAcquireSet).ID))
			answer = wire3.AppendTimedOut
			s.wantEnd3()
		})
		_, err := env.client.TryAcquireSet(t.Context(), []string{"a", "b"})
		wantErrors(t, err, ErrTimeout, ErrUnknownOutcome)
	})
	for name, c := range map[string]struct {
		reply func(id uint64) []byte
		open  bool
	}{
		"indeterminate": {func(id uint64) []byte { return wire3.AppendIndeterminate(nil, id) }, true},
		"no leader":     {func(id uint64) []byte { return wire3.AppendError(nil, id, wire3.NoLeader) }, false},
		"shutting down": {func(id uint64) []byte { return wire3.AppendError(nil, id, wire3.NotActive) }, false},
		"unknown slot":  {func(id uint64) []byte { return wire3.AppendMoved(nil, id, wire3.NoSlot) }, false},
		"a slot beyond": {func(id uint64) []byte { return wire3.AppendMoved(nil, id, 4) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			withEnv3(t, []string{"a:1"}, func(t *testing.T, env *testEnv) {
				env.serve("a:1", func(s *session) {
					for r, ok := s.next3(); ok; r, ok = s.next3() {
						s.send(c.reply(r.ID))
					}
				})
				err := env.client.ReleaseSet(t.Context(), []string{"a", "b"}, 5)
				wantErrors(t, err, ErrUnavailable)
				if errors.Is(err, ErrUnknownOutcome) != c.open {
					t.Errorf("open: %v, want %v: %v", !c.open, c.open, err)
				}
				if n := len(env.dialled("a:1")); n < 4 || n > 40 {
					t.Errorf("dialled %d times in %v", n, env.elapsed())
				}
				if n := len(env.dialled("")); n > 0 {
					t.Errorf("nobody was dialled %d times", n)
				}
			})
		})
	}
}

// While it waits, the client asks for what has no effect and is decided at once: the
// grant is no older than the last of those that was answered before it.
func TestASetKeepsNearlyAllOfItsLeaseAfterALongWait(t *testing.T) {
	withEnv3(t, []string{"a:1"}, func(t *testing.T, env *testEnv) {
		env.serve("a:1", func(s *session) {
			r := s.want3(wire3.OpAcquireSet)
			for range 45 { // one second apart
				p := s.want3(wire3.OpRelease)
				if keysOf(p) != "a" || p.Token != noToken {
					t.Errorf("got %+v %q", p, p.Keys)
				}
				s.send(wire3.AppendNotHeld(nil, p.ID))
			}
			pass(500 * time.Millisecond)
			s.send(wire3.AppendAcquiredSet(nil, r.ID, 9))
			s.wantEnd3()
		})
		set, err := env.client.AcquireSet(t.Context(), []string{"a", "b"}, WithLease(10*time.Second))
		wantErrors(t, err)
		wantAt(t, "granted", env.elapsed(), 45*time.Second+500*time.Millisecond)
		<-set.Lost()
		wantAt(t, "lost", env.elapsed(), 45*time.Second+guaranteedPart(10*time.Second))
	})
}

// A grant whose lease may have expired is released.
func TestAGrantThatMayHaveExpiredIsReleased(t *testing.T) {
	withEnv3(t, []string{"a:1"}, func(t *testing.T, env *testEnv) {
		back := make(chan uint64, 1)
		env.serve("a:1", func(s *session) {
			r := s.want3(wire3.OpAcquireSet)
			pass(3 * time.Second) // and no proof is answered
			s.send(wire3.AppendAcquiredSet(nil, r.ID, 9))
			for r, ok := s.next3(); ok; r, ok = s.next3() {
				if r.Op == wire3.OpReleaseSet {
					s.send(wire3.AppendReleasedSet(nil, r.ID))
					back <- r.Token
				}
			}
		})
		_, err := env.client.AcquireSet(t.Context(), []string{"a", "b"}, WithWait(3*time.Second), WithLease(2*time.Second))
		wantErrors(t, err, ErrLost)
		if token := <-back; token != 9 {
			t.Errorf("token %d goes back", token)
		}
		synctest.Wait() // it is answered: else Close gives the grant back once more
	})
}

func TestACanceledSetReleasesALateGrant(t *testing.T) {
	withEnv3(t, []string{"a:1"}, func(t *testing.T, env *testEnv) {
		back := make(chan uint64, 1)
		env.serve("a:1", func(s *session) {
			r := s.want3(wire3.OpAcquireSet)
			pass(2 * time.Second)
			s.send(wire3.AppendAcquiredSet(nil, r.ID, 42))
			r = s.want3(wire3.OpReleaseSet)
			s.send(wire3.AppendReleasedSet(nil, r.ID))
			back <- r.Token
			s.wantEnd3()
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := env.client.AcquireSet(ctx, []string{"a", "b"})
		wantErrors(t, err, context.DeadlineExceeded)
		wantAt(t, "AcquireSet returned", env.elapsed(), time.Second)
		if token := <-back; token != 42 {
			t.Errorf("released token %d", token)
		}
		synctest.Wait()
	})
}

// Version 3 times out slightly early, and a wait too long for its frame takes several
// requests.
func TestALongWaitForASetIsAskedForAgain(t *testing.T) {
	withEnv3(t, []string{"a:1"}, func(t *testing.T, env *testEnv) {
		env.serve("a:1", func(s *session) {
			var waits []uint8
			for r, ok := s.next3(); ok; r, ok = s.next3() {
				if r.Op != wire3.OpAcquireSet {
					s.send(wire3.AppendNotHeld(nil, r.ID))
					continue
				}
				if waits = append(waits, r.Wait); len(waits) == 1 && r.Wait != 255 || len(waits) == 2 && r.Wait != 46 {
					t.Errorf("waits %d", waits)
				}
				s.running(func() {
					pass(time.Duration(r.Wait)*time.Second - 100*time.Millisecond)
					s.send(wire3.AppendTimedOut(nil, r.ID))
				})
			}
		})
		_, err := env.client.AcquireSet(t.Context(), []string{"a", "b"}, WithWait(300*time.Second), WithLease(250*time.Second))
		wantErrors(t, err, ErrTimeout)
		if at := env.elapsed(); at < 299*time.Second || at > 301*time.Second {
			t.Errorf("after %v", at)
		}
	})
}

func TestTheServerOnWire3MustBeTheOneThatWasMeant(t *testing.T) {
	for name, tc := range map[string]struct {
		greeting []byte
		answer   byte
		want     error
	}{
		"wire 2":              {[]byte("sha256 AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA\n"), 0, ErrProtocol},
		"another slot":        {wire3.AppendHello(nil, &wire3.Hello{Mode: wire3.Cluster, Slot: 1}), 1, ErrProtocol},
		"a standalone server": {wire3.AppendHello(nil, &wire3.Hello{Mode: wire3.Single, Slot: wire3.NoSlot}), 1, ErrProtocol},
		"a wrong secret":      {wire3.AppendHello(nil, &wire3.Hello{Mode: wire3.Cluster}), wire3.Refused, ErrAuth},
		"an odd verdict":      {wire3.AppendHello(nil, &wire3.Hello{Mode: wire3.Cluster}), 9, ErrProtocol},
	} {
		t.Run(name, func(t *testing.T) {
			withEnv3(t, []string{"a:1", "b:1", "c:1"}, func(t *testing.T, env *testEnv) {
				env.greet = func(s *session, _ string) bool {
					s.send(tc.greeting)
					if _, err := io.ReadFull(s.in, make([]byte, wire3.DigestBytes)); err == nil {
						s.send([]byte{tc.answer})
					}
					return false
				}
				env.serve("a:1", func(*session) {})
				_, err := env.client.TryAcquireSet(t.Context(), []string{"a", "b"})
				wantErrors(t, err, tc.want)
			})
		})
	}
}

func TestHoldOfASetEndsWithIt(t *testing.T) {
	withEnv3(t, []string{"a:1"}, func(t *testing.T, env *testEnv) {
		env.serve("a:1", grantAll3)
		set, err := env.client.TryAcquireSet(t.Context(), []string{"a", "b"}, WithLease(2*time.Second))
		wantErrors(t, err)
		err = set.Hold(t.Context(), func(ctx context.Context) error {
			<-ctx.Done()
			return context.Cause(ctx)
		})
		wantErrors(t, err, ErrLost)
		wantAt(t, "lost", env.elapsed(), guaranteedPart(2*time.Second))
	})
}

// Version 3 has no keep-alives, so a connection may be silent indefinitely.
func TestASilentConnectionOnWire3Lives(t *testing.T) {
	withEnv3(t, []string{"a:1"}, func(t *testing.T, env *testEnv) {
		env.serve("a:1", grantAll3)
		for range 3 {
			set, err := env.client.TryAcquireSet(t.Context(), []string{"a", "b"}, WithLease(200*time.Second))
			wantErrors(t, err)
			pass(3 * time.Minute)
			wantErrors(t, set.Release(t.Context()))
		}
		if n := len(env.dialled("a:1")); n != 1 {
			t.Errorf("dialled %d times", n)
		}
	})
}

func TestCloseEndsWaitingSets(t *testing.T) {
	withEnv3(t, []string{"a:1"}, func(t *testing.T, env *testEnv) {
		env.serve("a:1", func(s *session) { s.want3(wire3.OpAcquireSet); s.wantEnd3() })
		failed := make(chan error)
		go func() {
			_, err := env.client.AcquireSet(context.Background(), []string{"a", "b"}, WithWait(time.Hour))
			failed <- err
		}()
		synctest.Wait()
		env.client.Close()
		wantErrors(t, <-failed, ErrClosed)
		_, err := env.client.TryAcquireSet(context.Background(), []string{"a", "b"})
		wantErrors(t, err, ErrClosed)
	})
}
