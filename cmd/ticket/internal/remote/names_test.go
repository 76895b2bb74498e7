package remote

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"ticketing/test/kit/require"
)

func TestWhichNamesStandForSeveralMachines(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		ips     string
		proxied bool
		want    int
	}{
		{"192.0.2.1", false, 1}, {"::1 127.0.0.1", false, 1}, {"192.0.2.1 192.0.2.2", false, 2},
		{"2001:db8::1 2001:db8::2 192.0.2.1", false, 3}, {"192.0.2.1 192.0.2.2", true, 1},
	} {
		g := Globals{HTTP: []string{"http://locks.test:5280"}}
		a, err := g.AdminClient(Network{Lookup: func(context.Context, string) ([]string, error) { return strings.Fields(c.ips), nil }})
		require.NoError(t, err)
		a.HTTP.Transport.(*http.Transport).Proxy = nil
		if c.proxied {
			a.HTTP.Transport.(*http.Transport).Proxy = http.ProxyURL(&url.URL{Scheme: "http", Host: "proxy.test"})
		}
		if got := a.EveryAddress(); len(got) != c.want || IsPinned(got[0]) != (c.want > 1) {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
