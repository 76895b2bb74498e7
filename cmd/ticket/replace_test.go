package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"ticketing/cmd/ticket/internal/exit"
)

// replace-store sends a valid request and reports the server's refusal, including the leader's
// address.
func TestAStoreIsReplacedThroughHTTP(t *testing.T) {
	t.Parallel()
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte("boss\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const refusal = "this node does not lead; ask http://10.0.0.3:5280"
	var follows atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked := r.Method + " " + r.RequestURI
		switch {
		case asked != "POST /members/replace?node=2&store=abcd":
			http.Error(w, "asked: "+asked, http.StatusBadRequest)
		case r.Header.Get("Ticketd-Admin") != "1" || r.Header.Get("Authorization") != "Bearer boss":
			http.Error(w, "who is that", http.StatusForbidden)
		case follows.Load():
			http.Error(w, refusal, http.StatusMisdirectedRequest)
		}
	}))
	t.Cleanup(server.Close)
	args := []string{"replace-store", "2", "abcd", "--http", strings.TrimPrefix(server.URL, "http://"), "--admin-token-file", token}
	if stdout, _ := wantCode(t, ticket(t, nil, args...), 0); !strings.Contains(stdout, "node 2 now uses store abcd") {
		t.Errorf("printed %q", stdout)
	}
	if _, stderr := wantCode(t, ticket(t, nil, append(args, "--force")...), exit.No); !strings.Contains(stderr, "asked: POST /members/replace?force=true&") {
		t.Errorf("printed %q", stderr)
	}
	follows.Store(true)
	if _, stderr := wantCode(t, ticket(t, nil, args...), exit.No); !strings.Contains(stderr, refusal) {
		t.Errorf("printed %q", stderr)
	}
	wantCode(t, ticket(t, nil, "replace-store", "two", "abcd"), exit.Usage)
	wantCode(t, ticket(t, nil, "replace-store", "2"), exit.Usage)
}
