package server

import (
	"math"
	"testing"

	"ticketing/server/internal/admin"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// The first token lies far above 0, and a restart or a floor skips further ones. Neither is a grant, nor an outage.
func TestRatesCountGrantsWhereverTheTokensBegin(t *testing.T) {
	need.Slow(t)
	cfg := onDisk(t)
	for _, about := range []string{"a new store", "a restart with a token floor"} {
		s := start(t, cfg)
		rates := func() []admin.Rate { return getJSON[[]admin.Rate](s, "/status/rates") }
		require.Eventually(t, "a first point", func() bool { return len(rates()) > 0 })
		c := s.connect()
		for _, key := range []string{"a", "b", "c"} {
			token := must(t)(c.Ask(acquire(0, 60, 1, key))).Token
			must(t)(c.Ask(releaseFrame(token, key)))
			cfg.TokenFloor = token + 1e12
		}
		points := len(rates()) + 2 // the next one may have been sampled already
		require.Eventually(t, "a point after the grants", func() bool { return len(rates()) >= points })
		var grants float64
		for _, r := range rates() {
			if r.Grants == nil {
				t.Fatalf("%s: an outage is shown %v s ago", about, r.AgoS)
			}
			grants += *r.Grants * r.ForS
		}
		if math.Round(grants) != 3 {
			t.Errorf("%s: the rates add up to %v grants, want 3", about, grants)
		}
		s.mustStop()
	}
}
