package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"ticketing/internal/api"
	"ticketing/proto"
)

// post sends a change with the required header.
func (s *server) post(path string) (code int, body string) {
	s.t.Helper()
	r, err := http.NewRequest(http.MethodPost, "http://"+s.HTTP+path, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	r.Header.Set(api.ChangeHeader, "1")
	return s.answer(http.DefaultClient.Do(r))
}

// releasePath is the path of a forced release. Token 0 matches any holder.
func releasePath(key string, token uint64) string {
	path := "/locks/release?key=" + url.QueryEscape(key)
	if token != 0 {
		path += fmt.Sprint("&token=", token)
	}
	return path
}

// A forced release works for any key, grants it to the next waiter, and is written to the
// audit log.
func TestAForcedRelease(t *testing.T) {
	const key = "<script>alert(\"1\")</script>\x1b[31m&%00"
	s := serve(t, "--data-dir", t.TempDir())
	holder, next := s.connect(), s.connect()
	held := must(t)(holder.Ask(acquire(0, 600, 7, key)))
	if _, err := next.Write(acquire(600, 600, 8, key)); err != nil {
		t.Fatal(err)
	}
	s.waitFor("waiters", 1)
	var waiters []api.Waiter
	_, body := s.get("/locks/waiters?key=" + url.QueryEscape(key))
	if err := json.Unmarshal([]byte(body), &waiters); err != nil || len(waiters) != 1 || waiters[0].Owner != 8 || *waiters[0].RemainingS > 600 {
		t.Errorf("waiters %q: %v", body, err)
	}

	if code, body := s.post(releasePath(key, held.Token+1)); code != http.StatusConflict || !strings.Contains(body, fmt.Sprint(held.Token)) {
		t.Errorf("under another token: %d, %q", code, body)
	}
	if code, body := s.post(releasePath("free", 0)); code != http.StatusConflict || !strings.Contains(body, "is not held") {
		t.Errorf("a free key: %d, %q", code, body)
	}
	if code, body := s.post(releasePath(key, held.Token)); code != http.StatusOK {
		t.Fatalf("%d, %q", code, body)
	}
	got := must(t)(next.Next())
	if got.Op != 'A' || got.Token <= held.Token || got.Text != key {
		t.Errorf("the next waiter got %+v", got)
	}
	if got := must(t)(holder.Ask(release(held.Token, key))); got.Op != 'N' {
		t.Errorf("the holder's own release: %+v", got)
	}
	if code, body := s.post(releasePath(key, 0)); code != http.StatusOK {
		t.Errorf("under any token: %d, %q", code, body)
	}
	if st := s.status(); st.Keys != 0 || st.WaitsTotal != 1 || st.LastToken != got.Token {
		t.Errorf("%+v", st)
	}
	s.stop() // so that all of its log has been read
	log := s.Log.String()
	for _, want := range []string{"forced release", fmt.Sprintf("key=%q token=%d owner=7 waiters=1 by=127.0.0.1:", key, held.Token)} {
		if !strings.Contains(log, want) {
			t.Errorf("the log lacks %q", want)
		}
	}
	if n := strings.Count(log, `msg="forced release"`); n != 2 {
		t.Errorf("%d lines for two forced releases", n)
	}
}

// A follower names the leader and changes nothing.
func TestAForcedReleaseIsForTheLeader(t *testing.T) {
	c := servingTrio(t)
	key, token := c.grant("k")
	c.settle(func() error {
		leader := c.leader()
		f := leader%3 + 1
		code, body, err := c.AdminPost(t.Context(), f, releasePath(key, token))
		if err != nil || code != http.StatusMisdirectedRequest || !strings.Contains(body, "http://"+c.HTTP(leader)) {
			return fmt.Errorf("node %d, and %d leads: %d, %q, %w", f, leader, code, body, err)
		}
		return nil
	})
	c.held(key)
	c.settle(func() error {
		code, body, err := c.AdminPost(t.Context(), c.leader(), releasePath(key, token))
		// A leader change may have lost the response to an earlier try.
		if err != nil || code != http.StatusOK && !strings.Contains(body, "is not held") {
			return fmt.Errorf("%d, %q, %w", code, body, err)
		}
		return nil
	})
	c.settle(func() error {
		got, err := c.ask(c.leader(), acquire(0, 1, 1, key)) // expires soon if the reply is lost
		if err == nil && got.Op != 'A' {
			err = fmt.Errorf("%+v", got)
		}
		return err
	})
}

// The leader shows each member's lag, and followers show who leads.
func TestMembersAreShown(t *testing.T) {
	c := servingTrio(t)
	c.settle(func() error {
		leader := c.leader()
		for n := 1; n <= 3; n++ {
			if err := c.showsMembers(n, leader, 3); err != nil {
				return err
			}
		}
		return nil
	})
	_, down := c.followers()
	c.must(c.Kill(down))
	c.settle(func() error {
		leader := c.leader()
		if err := c.showsMembers(leader, leader, 2); err != nil {
			return err
		}
		return c.showsMembers(6-leader-down, leader, 2)
	})
}

// showsMembers checks a node's member list against the leader and the number of members that
// are up.
func (c *trio) showsMembers(n, leader, wantUp int) error {
	s, err := c.Status(c.t.Context(), n)
	if err != nil {
		return err
	}
	up := 0
	for i, m := range s.Members {
		want := map[bool]string{true: "leader", false: "follower"}[i+1 == leader]
		if n != leader && i+1 != n && i+1 != leader {
			want = "" // it does not know
		}
		if m.Up {
			up++
		}
		if m.Node != i+1 || m.Client != c.Addrs()[i] || m.HTTP != c.HTTP(i+1) || m.Role != want {
			return fmt.Errorf("node %d, and %d leads: %+v", n, leader, m)
		}
		if knows := m.Lag != nil; knows != (n == leader || i+1 == n) && m.Up {
			return fmt.Errorf("node %d, and %d leads: the lag of %d is known: %v", n, leader, i+1, knows)
		}
	}
	if len(s.Members) != 3 || up != wantUp || !s.Ready || s.NotReady != "" || s.LeaderHTTP != c.HTTP(leader) {
		return fmt.Errorf("node %d, and %d leads, %d are up: %+v", n, leader, wantUp, s)
	}
	return nil
}

func TestAForcedReleaseOfASharedKeyNeedsAToken(t *testing.T) {
	s := serve(t, "--memory")
	c := s.connect()
	share := func(request uint64) uint64 {
		return must(t)(c.Ask(proto.AppendAcquireExtended(nil, &proto.Request{LeaseMillis: 600_000, Owner: request, Keys: []byte("k")}))).Token
	}
	first, second := share(1), share(2)
	for _, token := range []uint64{0, second + 1} {
		if code, body := s.post(releasePath("k", token)); code != http.StatusConflict || !strings.Contains(body, "2 holders") {
			t.Errorf("token %d: %d, %q", token, code, body)
		}
	}
	if code, body := s.post(releasePath("k", second)); code != http.StatusOK {
		t.Fatalf("%d, %q", code, body)
	}
	for token, want := range map[uint64]byte{first: 'R', second: 'N'} {
		if got := must(t)(c.Ask(release(token, "k"))); got.Op != want {
			t.Errorf("token %d: got %+v, want %c", token, got, want)
		}
	}
}
