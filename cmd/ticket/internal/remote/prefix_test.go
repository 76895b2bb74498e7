package remote

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"ticketing/cmd/ticket/internal/output"
)

func TestThePathOfAServersURLIsAPrefix(t *testing.T) {
	t.Parallel()
	mux := http.NewServeMux()
	for _, path := range []string{"/healthz", "/status", "/members", "/staging/healthz", "/staging/status"} {
		mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.URL.Path) })
	}
	proxy := httptest.NewServer(mux)
	defer proxy.Close()
	for _, c := range []struct {
		prefix, path, answeredAt string
		warnings                 int
	}{
		{"/", "/status", "/status", 0},
		{"/staging", "/status", "/staging/status", 0},
		{"/staging/", "/status", "/staging/status", 0},
		{"/staging", "/members", "", 0}, // the root is another server
		{"/status?x", "/status", "/status", 1},
	} {
		var stderr strings.Builder
		g := Globals{HTTP: []string{proxy.URL + c.prefix}, Out: &output.Streams{Stderr: &stderr}}
		a, err := g.AdminClient(RealNetwork)
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if body, err := a.Ask(t.Context(), a.Servers[0], http.MethodGet, c.path, nil); string(body) != c.answeredAt {
				t.Errorf("%s under %s: %q, %v", c.path, c.prefix, body, err)
			}
		}
		if got := strings.Count(stderr.String(), "path is ignored"); got != c.warnings {
			t.Errorf("%s under %s: %q", c.path, c.prefix, &stderr)
		}
	}
}
