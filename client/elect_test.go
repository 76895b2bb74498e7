package client_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"ticketing/client"
	"ticketing/server/servertest"
)

func TestCandidatesLeadInTurn(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	c := dial(t, s.Addrs(), client.WithHTTP(s.HTTPAddrs(), nil))
	names := []string{"first", "second", "third"}
	elected, resign, ended := make(chan uint64, 1), make(chan error), make(chan error)
	for i, name := range names {
		go func() {
			ended <- c.Elect(t.Context(), "role", func(_ context.Context, token uint64) error {
				elected <- token
				return <-resign
			}, client.WithNote(name))
		}()
		await(t, func() bool { return len(elected) == 1 })
		awaitWaiters(t, s, "role", i)
	}
	for _, name := range names {
		token := <-elected
		if leader, err := c.Leader(t.Context(), "role"); leader == nil || leader.Note != name || leader.Token != token {
			t.Errorf("leader %+v, %v, want %s with token %d", leader, err, name, token)
		}
		resign <- nil
		check(t, <-ended)
	}
	if leader, err := c.Leader(t.Context(), "role"); leader != nil || err != nil {
		t.Errorf("leader %+v, %v, want none", leader, err)
	}
}

func TestLeaderTrustsOnlyReadyServersAndRunningLeases(t *testing.T) {
	for _, tc := range []struct {
		ready, list int
		body        string
		want        error
	}{
		{200, 200, `[{"token":"5","remaining_s":0}]`, nil},
		{503, 200, `[{"token":"5","remaining_s":1}]`, client.ErrUnavailable},
		{200, 200, "<html>", client.ErrProtocol},
		{200, 400, "", client.ErrUnsupported},
		{200, 401, "", client.ErrAuth},
	} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if got := r.Header.Get("Authorization"); got != "Bearer token" {
				t.Errorf("Authorization: %q", got)
			}
			w.WriteHeader(map[string]int{"/readyz": tc.ready, "/locks": tc.list}[r.URL.Path])
			fmt.Fprint(w, tc.body)
		}))
		c, err := client.New([]string{s.Listener.Addr().String()}, client.WithHTTP([]string{s.URL}, []byte("token")))
		check(t, err)
		if leader, err := c.Leader(t.Context(), "role"); leader != nil || !errors.Is(err, tc.want) {
			t.Errorf("%+v: got %+v, %v", tc, leader, err)
		}
		c.Close()
		s.Close()
	}
}
