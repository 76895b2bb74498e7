package hold

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/client"
	"ticketing/cmd/ticket/internal/exit"
	"ticketing/cmd/ticket/internal/remote"
	"ticketing/internal/api"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/tempdir"
)

func TestARefusalThatNamesTheHolderNeedsNoHTTP(t *testing.T) {
	for want, held := range map[string]client.HeldError{
		"by x:1 for 1.5s so far (key b)":  {Key: "b", Holders: 1, Address: "x:1", HeldFor: 1500 * time.Millisecond},
		`by "\a" for 0.0s so far (key a)`: {Key: "a", Holders: 1, Note: "\a"},
		"for earlier waiters (key a)":     {Key: "a"},
	} {
		// This network would panic if it were used.
		err := refusal{err: &held, keys: "a b", maybeDenied: true}.explain(t.Context(), &remote.Globals{Addr: []string{"127.0.0.1:5225"}}, remote.Network{})
		if err.Error() != "the key is held "+want || exit.ReasonOf(exit.Explain(err)) != exit.ReasonHeld {
			t.Errorf("got %q, want %q", err, want)
		}
	}
}

func TestTheHolderOfAnOlderServerIsLookedUp(t *testing.T) {
	lists := map[string]string{
		"free": `[]`, "lock": `[{"note":"backup","held_s":3700.5,"address":"x:1"}]`, "pool": `[{"address":"x:1","name":"ops","holders":3}]`, "odd": "<html>",
	}
	n := remote.Network{Connect: func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			if r, err := http.ReadRequest(bufio.NewReader(far)); err == nil && r.FormValue("key") != "silent" {
				fmt.Fprint(far, "HTTP/1.0 200 OK\r\n\r\n", lists[r.FormValue("key")])
				far.Close()
			}
		}()
		return near, nil
	}}
	for _, tc := range []struct{ port, keys, want string }{
		{"5225", "lock", " by backup for 1h1m40s so far"},
		{"5225", "pool free", " by ops: x:1 and 2 more for 0.0s so far (key pool)"},
		{"5225", "free", ""},
		{"5225", "odd", ""},
		{"5225", "silent", ""},
		{"6000", "lock", ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			g := remote.Globals{Addr: []string{"127.0.0.1:" + tc.port}}
			if err := (refusal{err: client.ErrTimeout, keys: keyList(tc.keys)}).explain(t.Context(), &g, n); err.Error() != "the key is held"+tc.want {
				t.Errorf("%+v: got %q", tc, err)
			}
		})
	}
}

// Older servers answer a request that they deny as if the key were held.
func TestAMissingRightIsLookedUp(t *testing.T) {
	t.Parallel()
	s := cluster.Serve(t, "--memory", "--rights-file", tempdir.PrivateFile(t, "[team-a]\nsecrets = ['alpha']\nwrite = ['a/']"))
	g := remote.Globals{HTTP: []string{s.HTTP}, AuthTokenFile: tempdir.PrivateFile(t, "alpha\n")}
	err := refusal{err: client.ErrTimeout, keys: "b/x", quiet: true, maybeDenied: true}.explain(t.Context(), &g, remote.RealNetwork)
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
			n := remote.Network{Connect: func(context.Context, string, string) (net.Conn, error) {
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
			g := remote.Globals{Addr: []string{tc.addr}, HTTP: []string{tc.http}, AuthTokenFile: tempdir.PrivateFile(t, "alpha")}
			err := refusal{err: client.ErrTimeout, keys: "k", maybeDenied: true}.explain(t.Context(), &g, n)
			if sent.Load() != tc.sent || strings.Contains(err.Error(), "or the secret") != (tc.challenge != "Bearer") {
				t.Errorf("%+v: sent %v; %v", tc, sent.Load(), err)
			}
		})
	}
}
