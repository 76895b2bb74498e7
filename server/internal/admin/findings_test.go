package admin

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ticketing/internal/api"
	"ticketing/internal/credentials"
	"ticketing/internal/tomltext"
)

func TestAFindingNamesRedirectedHostsOnlyToTheAdmin(t *testing.T) {
	path := filepath.Join(t.TempDir(), "rights")
	if err := os.WriteFile(path, []byte("[team]\nsecrets = [\"client\"]\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	rights, err := credentials.LoadRights("--rights-file", path, tomltext.Decode)
	if err != nil {
		t.Fatal(err)
	}
	monitor := NewMonitor(func(context.Context) (api.Status, error) {
		s := clusterStatus("uuu")
		s.Redirected = []api.Redirected{{Host: "192.0.2.9"}}
		s.StrandedHosts, s.Members[0].Role = []string{"192.0.2.9"}, "leader"
		s.RelayedHosts = []string{"192.0.2.7"}
		return s, nil
	})
	h := Handler(Config{
		Source: Source{Status: monitor.Status}, Clients: &credentials.Clients{Rights: rights},
		Secrets: func() [][]byte { return [][]byte{[]byte("admin")} },
	})
	for secret, want := range map[string]int{"admin": 6, "client": 0} { // in redirected, stranded_hosts, relayed_hosts and their findings
		r, w := httptest.NewRequest(http.MethodGet, "/status", nil), httptest.NewRecorder()
		r.Header.Set("Authorization", "Bearer "+secret)
		if h.ServeHTTP(w, r); w.Code != http.StatusOK || strings.Count(w.Body.String(), "192.0.2.") != want {
			t.Errorf("%s gets %d: %s", secret, w.Code, w.Body)
		}
	}
}
