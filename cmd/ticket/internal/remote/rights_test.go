package remote

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"ticketing/internal/api"
	"ticketing/test/kit/require"
	"ticketing/test/kit/tempdir"
)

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
			n := Network{Connect: func(context.Context, string, string) (net.Conn, error) {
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
			g := Globals{Addr: []string{tc.addr}, HTTP: []string{tc.http}, AuthTokenFile: tempdir.PrivateFile(t, "alpha")}
			a := require.Value(g.AdminClient(n))
			_, err := a.Ask(t.Context(), a.Servers[0], http.MethodGet, "/locks", nil)
			if response, _ := errors.AsType[api.ResponseError](err); response.Code != http.StatusUnauthorized || sent.Load() != tc.sent {
				t.Errorf("%+v: sent %v; %v", tc, sent.Load(), err)
			}
		})
	}
}
