package remote

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/alecthomas/kong"

	"ticketing/cmd/ticket/internal/output"
	"ticketing/internal/api"
	"ticketing/test/kit/require"
	"ticketing/test/kit/tempdir"
)

// Each server refuses a request without a secret. The local one then names a leader on another machine.
func TestASecretTravelsInClearOnlyIfTheUserHasWrittenHTTP(t *testing.T) {
	for _, tc := range []struct {
		addr, http string
		tls        bool
		sentTo     string
		advised    bool
	}{
		{addr: "192.0.2.1:5225", advised: true},
		{addr: "192.0.2.1:5225", tls: true},
		{http: "192.0.2.1:5280", advised: true},
		{http: "192.0.2.1:5280", tls: true},
		{http: "http://192.0.2.1:5280", sentTo: "192.0.2.1 192.0.2.2 "},
		{http: "http://192.0.2.1:5280", tls: true, sentTo: "192.0.2.1 192.0.2.2 "},
		{addr: "127.0.0.1:5225", sentTo: "127.0.0.1 ", advised: true},
		{http: "http://127.0.0.1:5280", sentTo: "127.0.0.1 192.0.2.2 "},
	} {
		path := tempdir.PrivateFile(t, "alpha")
		for _, g := range []Globals{{AdminTokenFile: path}, {AuthTokenFile: path}} {
			synctest.Test(t, func(t *testing.T) {
				var sentTo, messages strings.Builder
				g.Addr, g.HTTP, g.TLS, g.Out = []string{tc.addr}, []string{tc.http}, tc.tls, output.New(io.Discard, &messages)
				g.UseSecretsDir(new(kong.Context))
				a := require.Value(g.AdminClient(guardedServers(api.SecretsChallenge, &sentTo)))
				a.HTTP.Transport.(*http.Transport).Proxy = nil
				if _, err := a.FindLeader(); err != nil {
					fmt.Fprint(&messages, a.Explain(err))
				}
				if sentTo.String() != tc.sentTo || strings.Contains(messages.String(), "only if you write http://") != tc.advised {
					t.Errorf("%+v, admin secret: %v: sent to %q; %s", tc, g.AdminTokenFile != "", &sentTo, &messages)
				}
			})
		}
	}
}

func TestTheClientSecretGoesOnlyToAServerThatTakesIt(t *testing.T) {
	var sentTo strings.Builder
	g := Globals{Addr: []string{"127.0.0.1:5225"}, AuthTokenFile: tempdir.PrivateFile(t, "alpha")}
	_, err := require.Value(g.AdminClient(guardedServers("Bearer", &sentTo))).FindLeader()
	if ResponseCode(err) != http.StatusUnauthorized || sentTo.Len() > 0 {
		t.Errorf("sent to %q; %v", &sentTo, err)
	}
}

func TestARouteThatNeedsNoSecretIsAskedWithoutOne(t *testing.T) {
	var sentTo strings.Builder
	g := Globals{Addr: []string{"192.0.2.1:5225"}, AdminTokenFile: tempdir.PrivateFile(t, "root")}
	a := require.Value(g.AdminClient(guardedServers("Bearer", &sentTo)))
	a.HTTP.Transport.(*http.Transport).Proxy = nil
	if _, err := a.FirstReady(t.Context(), a.Servers); err != nil || sentTo.Len() > 0 {
		t.Errorf("sent to %q; %v", &sentTo, err)
	}
}

// guardedServers is a network of pipes, on which every host serves plain HTTP, and is noted in sentTo if it gets a secret.
func guardedServers(challenge string, sentTo io.Writer) Network {
	return Network{Connect: func(_ context.Context, _, addr string) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			defer far.Close()
			r, err := http.ReadRequest(bufio.NewReader(io.LimitReader(far, 500))) // a TLS hello need not have a line end
			if err != nil {
				return
			}
			if r.Header.Get("Authorization") != "" {
				fmt.Fprint(sentTo, strings.TrimSuffix(addr, ":5280"), " ")
			} else if r.URL.Path != "/readyz" {
				fmt.Fprint(far, "HTTP/1.0 401 Unauthorized\r\nWWW-Authenticate: ", challenge, "\r\n\r\n")
				return
			}
			fmt.Fprint(far, "HTTP/1.0 200 OK\r\n\r\n", `{"role": "follower", "leader_http": "192.0.2.2:5280"}`)
		}()
		return near, nil
	}}
}
