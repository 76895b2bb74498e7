package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"ticketing/client"
	"ticketing/internal/api"
)

func privateFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestCommandsWithANamedSecret(t *testing.T) {
	t.Parallel()
	s := serveProcess(t, "--rights-file", privateFile(t, "[team-a]\nsecrets = ['alpha']\nwrite = ['a/']"))
	secret := "--auth-token-file=" + privateFile(t, "alpha\n")
	for _, step := range []struct {
		args string
		code int
		want string
	}{
		{"acquire a/x --note job --lease 1h", 0, ""},
		{"acquire a/x -n", exitNotAcquired, "held by job for "},
		{"locks", 0, "team-a: job"},
		{"watch a/x --count 1", 0, "held by team-a: job"},
		{"force-release a/x", 0, "released"},
		{"history", 0, "team-a: job"},
		{"run b/x --wait forever -E 0 -q -- true", exitNotAcquired, "permission denied"},
		{"run b/x -n -E 0 -q -- true", exitNotAcquired, "permission denied"},
		{"watch b/x", exitNo, "no read right"},
		// A script would repeat these after 75, which says that no server has answered.
		{"renew b/x 7", exitNo, "not renewed"},
		{"renew b/x --holder-id job --lease 1h", exitNo, "permission denied"},
		{"release b/x --holder-id job", exitNo, "permission denied"},
	} {
		stdout, stderr := wantCode(t, ticket(t, s, append([]string{secret}, strings.Fields(step.args)...)...), step.code)
		if !strings.Contains(stdout+stderr, step.want) {
			t.Errorf("%s: want %q in %s%s", step.args, step.want, stdout, stderr)
		}
	}
}

// Older servers answer a request that they deny as if the key were held.
func TestAMissingRightIsLookedUp(t *testing.T) {
	t.Parallel()
	s := serveProcess(t, "--rights-file", privateFile(t, "[team-a]\nsecrets = ['alpha']\nwrite = ['a/']"))
	g := globals{HTTP: []string{s.HTTP}, AuthTokenFile: privateFile(t, "alpha\n")}
	err := refusal{err: client.ErrTimeout, keys: "b/x", quiet: true, maybeDenied: true}.explain(t.Context(), &g, realNetwork)
	if !errors.Is(err, client.ErrDenied) || !strings.Contains(err.Error(), `team-a has no write right for key "b/x"`) {
		t.Errorf("got %v", err)
	}
}

func TestTheSecretIsSentOverHTTPOnlyWhereItIsWanted(t *testing.T) {
	for _, tc := range []struct {
		addr, http, challenge string
		sent                  bool
	}{
		{"127.0.0.1:5225", "", api.SecretsChallenge, true},
		{"192.0.2.1:5225", "192.0.2.1:5280", api.SecretsChallenge, true},
		{"192.0.2.1:5225", "", api.SecretsChallenge, false},
		{"127.0.0.1:5225", "", "Bearer", false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var sent atomic.Bool
			n := network{connect: func(context.Context, string, string) (net.Conn, error) {
				near, far := net.Pipe()
				go func() {
					defer far.Close()
					if r, err := http.ReadRequest(bufio.NewReader(far)); err == nil && r.Header.Get("Authorization") != "" {
						sent.Store(true)
					}
					fmt.Fprint(far, "HTTP/1.0 401 Unauthorized\r\nWWW-Authenticate: ", tc.challenge, "\r\n\r\n")
				}()
				return near, nil
			}}
			g := globals{Addr: []string{tc.addr}, HTTP: []string{tc.http}, AuthTokenFile: privateFile(t, "alpha")}
			err := refusal{err: client.ErrTimeout, keys: "k", maybeDenied: true}.explain(t.Context(), &g, n)
			if sent.Load() != tc.sent || strings.Contains(err.Error(), "or the secret") != (tc.challenge != "Bearer") {
				t.Errorf("%+v: sent %v; %v", tc, sent.Load(), err)
			}
		})
	}
}
