package loop

import (
	"io"
	"slices"
	"testing"

	"ticketing/node/edge"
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
