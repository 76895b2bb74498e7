package main

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"ticketing/internal/api"
)

// post sends a change with the required header.
func (s *process) post(path string) (code int, body string) {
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

// A follower names the leader and changes nothing.
func TestAForcedReleaseIsForTheLeader(t *testing.T) {
	c := servingTrio(t, steadyLeader)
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
	if code, body, err := c.AdminPost(t.Context(), c.leader(), releasePath(key, token)); err != nil || code != http.StatusOK {
		t.Fatalf("%d, %q, %v", code, body, err)
	}
	if got := must(t)(c.ask(c.leader(), acquire(0, 1, 1, key))); got.Op != 'A' {
		t.Errorf("after the release: %+v", got)
	}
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
