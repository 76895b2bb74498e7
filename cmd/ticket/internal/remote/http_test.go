package remote

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/alecthomas/kong"

	"ticketing/cmd/ticket/internal/output"
	"ticketing/internal/api"
	"ticketing/internal/clientenv"
)

// Every name leads to one of two servers: port 443 to that with TLS. Each wants a secret, and
// then names a leader on another machine, or redirects to plain HTTP.
func TestTheFoldersSecretsAreNeverSentInClear(t *testing.T) {
	var sentInClear atomic.Bool
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get("Authorization") == "":
			w.Header().Set("WWW-Authenticate", api.SecretsChallenge)
			w.WriteHeader(http.StatusUnauthorized)
		case r.TLS != nil:
			http.Redirect(w, r, "http://example.com/status", http.StatusFound)
		case r.Host != "localhost":
			sentInClear.Store(true)
		default:
			fmt.Fprint(w, `{"role": "follower", "leader_http": "example.com:80"}`)
		}
	})
	plain, secure := httptest.NewServer(handler), httptest.NewTLSServer(handler)
	defer plain.Close()
	defer secure.Close()
	toServers := Network{
		Lookup: func(context.Context, string) ([]string, error) { return []string{"127.0.0.1"}, nil },
		Connect: func(_ context.Context, kind, addr string) (net.Conn, error) {
			if strings.HasSuffix(addr, ":443") {
				return net.Dial(kind, secure.Listener.Addr().String())
			}
			return net.Dial(kind, plain.Listener.Addr().String())
		},
	}
	for _, secretFile := range []string{clientenv.AdminSecretFile, clientenv.ClientSecretFile} {
		dir := t.TempDir()
		authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw})
		if err := errors.Join(os.WriteFile(filepath.Join(dir, clientenv.CAFile), authority, 0o600),
			os.WriteFile(filepath.Join(dir, secretFile), []byte("a-secret"), 0o600)); err != nil {
			t.Fatal(err)
		}
		for _, server := range []string{"http://example.com", "http://localhost", "https://example.com"} {
			for _, named := range []bool{false, true} { // whoever names the file has asked for it
				g := Globals{SecretsDir: dir, HTTP: []string{server}, Out: output.New(io.Discard, io.Discard)}
				if named && secretFile == clientenv.AdminSecretFile {
					g.AdminTokenFile = filepath.Join(dir, secretFile)
				} else if named {
					g.AuthTokenFile = filepath.Join(dir, secretFile)
				}
				if named && strings.HasPrefix(server, "https:") { // no redirect is followed without a folder either
					g.SecretsDir, g.TLSCA = "", filepath.Join(dir, clientenv.CAFile)
				}
				g.UseSecretsDir(new(kong.Context))
				a, err := g.AdminClient(toServers)
				if err == nil {
					a.HTTP.Transport.(*http.Transport).Proxy = nil
					_, err = a.FindLeader()
				}
				if got, want := sentInClear.Swap(false), named && strings.HasPrefix(server, "http:"); got != want {
					t.Errorf("%s (named by a flag: %v) with --http %s: sent in clear = %v; error: %v", secretFile, named, server, got, err)
				}
			}
		}
	}
}
