package loop

import (
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"ticketing/node/edge"
	"ticketing/proto/peer"
	"ticketing/test/kit/require"
)

// siteRights may use every key until the site revokes its secret.
type siteRights struct {
	account func(secret []byte) Account
	secret  string
}

func (r siteRights) Name() string         { return r.secret }
func (r siteRights) MayWrite([]byte) bool { return !r.Revoked() }
func (r siteRights) MayRead([]byte) bool  { return !r.Revoked() }
func (r siteRights) Revoked() bool        { return r.account([]byte(r.secret)).Revoked }

func startSiteWithRights(t *testing.T) *site {
	return startSite(t, 9, func(cfg *Config) {
		account := cfg.Account
		cfg.Rights = func(secret []byte, _ string) edge.Rights { return siteRights{account, string(secret)} }
	})
}

func (s *site) revoke(secret string) {
	s.reload(secret, Account{Revoked: true})
	s.CloseRevoked()
}

// The site's clock stands still, so no deadline helps.
func TestAReloadClosesTheSilentConnectionsOfARemovedSecret(t *testing.T) {
	ports := map[string]listenerKind{"wire 2": plainListener, "wire 2 with TLS": tlsListener, "wire 3": wire3Listener}
	for name, port := range ports {
		t.Run(name, func(t *testing.T) {
			s := startSiteWithRights(t)
			s.port = port
			holder := s.holder("a", 1, "k")
			spare := s.leak("a", 1, 1)[0]
			waiter := s.arrive("a", 1, s.acquireFrame("wait")...)
			require.Eventually(t, "the waiter has asked", func() bool { return slices.Contains(s.fake.keys(), "wait") })
			s.holder("b", 2, "k")

			s.revoke("a")
			for _, c := range []*client{holder, spare, waiter} {
				wantClosed(c)
				c.Close()
			}
			require.Eventually(t, "only the other name is left", func() bool { return s.filed() == 1 })
			s.want("b 2: 1")
			if freed := s.fake.givenBack(); len(freed) > 0 {
				t.Errorf("the tokens %v were released", freed)
			}
		})
	}
}

func TestTheConnectionOfARemovedSecretStaysWhileALockIsBoundToIt(t *testing.T) {
	for name, port := range map[string]listenerKind{"wire 2": plainListener, "wire 3": wire3Listener} {
		t.Run(name, func(t *testing.T) {
			s := startSiteWithRights(t)
			s.port = port
			holder := s.holder("a", 1, "bound")
			s.revoke("a")
			for range 3 {
				s.awaitCheck()
				s.pass(t, s.clock, trialTime)
			}
			s.awaitCheck()
			if open := look(s.fake, func() int { return s.fake.open }); open != 1 {
				t.Fatal("the connection was closed, which releases its lock")
			}

			s.fake.mu.Lock()
			s.fake.bound = nil
			s.fake.mu.Unlock()
			s.pass(t, s.clock, trialTime)
			wantClosed(holder)
		})
	}
}

// awaitCheck waits until the frontends have asked the sequencer about bound locks, and have acted on the answers.
func (s *site) awaitCheck() {
	for range 2 {
		s.visit(s.t, func(*frontend) {})
		s.round(s.t)
	}
}

// A client can be between its digest and its slot during the reload, where the reload does not find it.
func TestAConnectionThatOpensWithARemovedSecretIsClosed(t *testing.T) {
	s := startSiteWithRights(t)
	s.port = wire3Listener // it has no keep-alives, at which the server would look again
	s.revoke("a")          // the site goes on accepting the digest
	if _, err := io.ReadAll(s.arrive("a", 1).In); err != nil {
		t.Errorf("not closed: %v", err)
	}
}

// rotatingMember accepts the cluster secrets "one" and "two" until remove is called, and then only "two".
func rotatingMember(t *testing.T) (ms *memberServer, remove func()) {
	var removed atomic.Bool
	ms = startMember(t, func(cfg *Config) {
		cfg.Sequencer.(*fakeMember).view.Extended = true // or it takes no tunnel
		cfg.Limits.Handshake = 2 * patience              // so that no deadline closes the tunnel
		cfg.Transport.Self = func() peer.Identity {
			if removed.Load() {
				return withSecrets(identity(1), "two")
			}
			return withSecrets(identity(1), "one", "two")
		}
	})
	return ms, func() { removed.Store(true); ms.CloseRevoked() }
}

func withSecrets(id peer.Identity, secrets ...string) peer.Identity {
	id.Secrets = nil
	for _, s := range secrets {
		id.Secrets = append(id.Secrets, []byte(s))
	}
	return id
}

// awaitClose reads until the server closes l.
func (l *line) awaitClose(what string) {
	l.t.Helper()
	if _, err := io.Copy(io.Discard, l); errors.Is(err, os.ErrDeadlineExceeded) {
		l.t.Fatalf("%s stays open", what)
	}
}

func TestAReloadClosesAllConnectionsOfARemovedClusterSecret(t *testing.T) {
	ms, remove := rotatingMember(t)
	old, current := identity(3), withSecrets(identity(2), "two", "one")
	gateway := old
	gateway.Tunnel = true
	lines := map[string]*line{"the dialled one": ms.accept(t, 3), "the accepted one": ms.join(t, old), "the tunnel": ms.join(t, gateway)}
	toCurrent, fromCurrent := acceptAs(t, ms.others[0], current), ms.join(t, current)
	visitor := newLine(t, ms.reach(t))
	require.Value(peer.VisitHandshake(visitor, old.Secrets, 0))
	lines["the dialled one"].hello()
	toCurrent.hello()
	require.Value(lines["the tunnel"].Read(make([]byte, 1)))

	remove()
	for name, l := range lines {
		l.awaitClose(name)
	}
	if _, err := peer.Ask(visitor, nil); err == nil {
		t.Error("a visitor is still answered")
	}
	acceptAs(t, ms.others[1], withSecrets(old, "two")).hello()
	fromCurrent.say(helloFrame(2))
	ms.expectHeard(t, fromCurrent)
	ms.want(func(f *fakeMember) { f.sayHello = true })
	toCurrent.hello()
}

func TestAClusterSecretThatIsRemovedDuringAHandshakeOpensNothing(t *testing.T) {
	ms, remove := rotatingMember(t)
	// The server has taken its secrets once it has sent a byte.
	dialled := newLine(t, require.Value(ms.others[0].Accept()))
	accepted := newLine(t, ms.reach(t))
	var both sync.WaitGroup
	both.Add(2)
	pause := func() { both.Done(); both.Wait(); remove() }
	done := make(chan error)
	go func() {
		_, err := peer.ServerHandshake(&afterFirstRead{dialled, sync.OnceFunc(pause)}, identity(2))
		done <- err
	}()
	require.Value(peer.ClientHandshake(&afterFirstRead{accepted, sync.OnceFunc(pause)}, identity(2), 1))
	require.NoError(t, <-done)
	dialled.awaitClose("the dialled one")
	accepted.awaitClose("the accepted one")
}

type afterFirstRead struct {
	net.Conn
	once func()
}

func (c *afterFirstRead) Read(b []byte) (int, error) {
	defer c.once()
	return c.Conn.Read(b)
}
