package operate

import (
	"encoding/json"
	"strings"
	"testing"

	"ticketing/cmd/ticket/internal/remote"
)

func TestStatusSaysWhetherAllIsWell(t *testing.T) {
	const member = `{"ready":true,"cluster":"c","members":[{"node":2,"client":"a:1","http":"a:2",`
	for body, want := range map[string][2]string{
		`{"ready":true}`:                                {"OK:", ""},
		`{"not_ready":"no leader"}`:                     {"NOT READY: no leader", ""},
		member + `"up":true,"role":"leader","lag":0}]}`: {"OK:", "2 leader up 0 a:1 http://a:2"},
		member + `"up":false}]}`:                        {"DEGRADED:", "2 - down -"},
		member + `"up":false,"applicant":true}]}`:       {"DEGRADED:", "2 - waiting -"},
		member + `"up":true,"role":"learner"}]}`:        {"DEGRADED:", "2 learner up"},
	} {
		s := clusterView{ServerStatus: new(remote.ServerStatus)}
		if err := json.Unmarshal([]byte(body), &s); err != nil {
			t.Fatal(err)
		}
		s.Server.Scheme = "http"
		_, verdict := s.verdict()
		if table := strings.Join(strings.Fields(s.memberTable().Render(false)), " "); !strings.HasPrefix(verdict, want[0]) || !strings.Contains(table, want[1]) {
			t.Errorf("%s gives\n%s\n%s", body, verdict, table)
		}
	}
}

func TestStatusShowsKeptPositions(t *testing.T) {
	s := clusterView{ServerStatus: new(remote.ServerStatus)}
	err := json.Unmarshal([]byte(`{"places": {"detached": 1, "kept_total": 9, "resumed_total": 6, "given_up_total": 2}}`), &s)
	if got := s.details().Render(false); err != nil || !strings.Contains(got, "1 detached now; 9 kept, 6 resumed, 2 given up") {
		t.Errorf("%s, %v", got, err)
	}
}

func TestStatusShowsAFallbackAddress(t *testing.T) {
	s := clusterView{ServerStatus: new(remote.ServerStatus)}
	err := json.Unmarshal([]byte(`{"members": [{"node": 1}, {"node": 2, "fallback": "192.0.2.7:5226"}]}`), &s)
	got := s.details().Render(false)
	if err != nil || strings.Count(got, "fallback") != 1 || !strings.Contains(got, "node 2 is dialled at 192.0.2.7:5226") {
		t.Errorf("%s, %v", got, err)
	}
}
