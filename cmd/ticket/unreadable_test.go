package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"ticketing/cmd/ticket/internal/exit"
)

// A script's "$token" may be empty or hold anything, and must not mean "whoever holds the key".
func TestForceReleaseWithAnUnreadableTokenEndsNoLock(t *testing.T) {
	t.Parallel()
	s := serve(t)
	held, _ := wantCode(t, ticket(t, s, "acquire", "k", "--lease", "1h"), 0)
	for token, code := range map[string]int{"": exit.Usage, " ": exit.Usage, "null": exit.Usage, "7;": exit.Usage, "-": exit.Usage, "0": exit.No} {
		wantCode(t, ticket(t, s, "force-release", "k", token), code)
	}
	wantCode(t, ticket(t, s, "release", "k", strings.TrimSpace(held)), 0)
}

// Unlike ticketd, the server here does not escape these characters itself.
func TestJSONOutputCannotControlATerminal(t *testing.T) {
	t.Parallel()
	const key, escaped = "é\u009b2J\u202e", `é\u009b2J\u202e`
	careless := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/status":
			fmt.Fprintf(w, `{"mode":"single","ready":true,"not_ready":"%s"}`, key)
		case "/locks/watch":
			fmt.Fprintf(w, `{"event":"state","key":"%s"}`+"\n", key)
		case "/upgrade":
			http.Error(w, key, http.StatusConflict)
		default:
			fmt.Fprintf(w, `[{"key":"%s"}]`, key)
		}
	}))
	defer careless.Close()
	for command, code := range map[string]int{
		"locks": 0, "history": 0, "status": 0, "watch k --count 1": 0, "force-release " + key: 0, "upgrade": exit.No,
	} {
		stdout, stderr := wantCode(t, ticket(t, nil, append(strings.Split(command, " "), "--json", "--http", careless.URL)...), code)
		if printed := stdout + stderr; !strings.Contains(printed, escaped) || strings.ContainsAny(printed, "\u009b\u202e") {
			t.Errorf("%q printed %q", command, printed)
		}
	}
}
