package operate

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"ticketing/cmd/ticket/internal/output"
	"ticketing/cmd/ticket/internal/remote"
)

// statusAmong runs "ticket status" against node 1 of a fake cluster, whose members have the
// HTTP hosts n1, n2 and n3. One without a body answers 503.
func statusAmong(t *testing.T, bodies ...string) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body := bodies[r.Host[1]-'1']; body != "" {
			fmt.Fprintf(w, `{"cluster":"c","node":%c,%s}`, r.Host[1], body)
		} else {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	defer server.Close()
	g := remote.Globals{HTTP: []string{"n1:1"}}
	a, err := g.AdminClient(remote.Network{
		Lookup: func(context.Context, string) ([]string, error) { return []string{"127.0.0.1"}, nil },
		Connect: func(context.Context, string, string) (net.Conn, error) {
			return net.Dial("tcp", server.Listener.Addr().String())
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	a.HTTP.Transport.(*http.Transport).Proxy = nil
	var printed strings.Builder
	if err := new(StatusFlags).Run(a, output.New(&printed, &printed)); err != nil {
		t.Fatal(err)
	}
	return printed.String()
}

func TestStatusAsksTheMembersThatDoNotReport(t *testing.T) {
	const (
		today, released = `"ready":true,"survives_loss":false`, `"ready":true`

		up, down, unreported = `"up":true`, `"up":false`, `"up":true,"unreported":true`
		hung                 = `"up":true,"condition":"disk_hung"`
	)
	view := func(head, one, two, three string) string {
		return fmt.Sprintf(`%s,"members":[{"node":1,"http":"n1:1",%s},{"node":2,"http":"n2:1",%s},{"node":3,"http":"n3:1",%s}]`, head, one, two, three)
	}
	mixed, content := view(today, up, unreported, unreported), view(released, up, up, up)
	for name, c := range map[string]struct {
		bodies [3]string
		want   string
	}{
		"all report":          {[3]string{view(today, up, up, up)}, "are up; it would survive the loss of any one"},
		"a reported link":     {[3]string{view(today, up, up+`,"unreached":[3]`, up)}, "but nodes 2 and 3 do not reach each other"},
		"a reported disk":     {[3]string{view(today, up, up, hung)}, "disk_hung"},
		"healthy and mixed":   {[3]string{mixed, content, content}, "are up; members of an older release do not check their disks"},
		"one answer suffices": {[3]string{mixed, "", content}, "OK: "},
		"a released link":     {[3]string{mixed, content, view(released, up, down, up)}, "but nodes 2 and 3 do not reach each other"},
		"a released laggard":  {[3]string{mixed, content, view(released, up, up, up+`,"lag":5000`)}, "but node 3 is behind"},
		"no answers":          {[3]string{mixed}, "but it is unknown whether nodes 2 and 3 reach each other"},
		"no HTTP addresses":   {[3]string{strings.ReplaceAll(mixed, `"http"`, `"other"`), content, content}, "but it is unknown"},
		"all released":        {[3]string{content, content, content}, "OK: "},
		"a released server does not know of a hung disk": {
			[3]string{content, content, view(`"survives_loss":false`, up, up, hung)}, "but the disk of node 3 hangs"},
		"a released server alone is not believed": {[3]string{content, content}, "DEGRADED: "},
	} {
		if got := statusAmong(t, c.bodies[:]...); !strings.Contains(got, c.want) {
			t.Errorf("%s: no %q in\n%s", name, c.want, got)
		}
	}
}
