package main

import (
	"errors"
	"net/http"
	"syscall"
	"testing"
	"time"

	goclient "ticketing/client"
	"ticketing/proto"
	"ticketing/test/kit/rawclient"
)

// askAs opens a connection, and returns it with the answer to its first request.
func (s *process) askAs(secret string, request []byte) (*rawclient.Conn, reply) {
	s.t.Helper()
	c, err := rawclient.Dial(s.Addr, secret)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { c.Close() })
	return c, must(s.t)(c.Ask(request))
}

func TestTheQuotaOfConnectionsRefusesOnlyNewLocks(t *testing.T) {
	t.Parallel()
	const rights = "[a]\nsecrets = ['alpha']\nwrite = ['']\n"
	write := fileMaker(t, t.TempDir())
	s := serve(t, "--memory", "--rights-file", write("rights.toml", rights+"max_connections = 1"))
	_, held := s.askAs("alpha", acquire(0, 600, 1, "held"))

	if _, err := s.clientWith("alpha").TryAcquire(t.Context(), "new"); !errors.Is(err, goclient.ErrBusy) {
		t.Errorf("an acquire beyond the quota: %v", err)
	}
	s.awaitLog("max_connections is reached")
	s.wantAs("alpha", "GET /rights", http.StatusOK, `"max_connections"`)
	s.wantAs("alpha", "POST /acquire?key=http&lease=60s&wait=0s", http.StatusOK, "token")
	holder, kept := s.askAs("alpha", proto.AppendKeep(nil, held.Token, 600, []byte("held")))
	if next := must(t)(holder.Ask(acquire(0, 600, 2, "next"))); kept.Op != 'K' || next.Op != 'A' {
		t.Errorf("a holder that reconnects gets %v, and then %v", kept, next)
	}

	write("rights.toml", rights+"max_connections = 9")
	s.signal(syscall.SIGHUP)
	s.awaitLog("--rights-file: reloaded")
	mustHold(t, s.clientWith("alpha"), "new")
}

func TestARemovedSecretMakesRoomButFreesNoBoundLock(t *testing.T) {
	t.Parallel()
	write := fileMaker(t, t.TempDir())
	s := serve(t, "--memory", "--max-conns=2", "--release-on-disconnect", "--auth-token-file", write("secret", "old\nnew"))
	bound, held := s.askAs("old", acquire(0, 600, 1, "bound"))
	s.askAs("old", acquire(0, 1, 2, "expires"))
	write("secret", "new")
	s.signal(syscall.SIGHUP)
	s.awaitLog("--auth-token-file: reloaded")

	if _, err := s.clientWith("new").Acquire(t.Context(), "expires", goclient.WithWait(time.Minute)); err != nil {
		t.Fatal(err)
	}
	if got := must(t)(bound.Ask(release(held.Token, "bound"))); got.Op != 'N' {
		t.Errorf("a release with the removed secret: %v", got)
	}
	s.wantAs("", "GET /locks?key=bound", http.StatusOK, "token")
}
