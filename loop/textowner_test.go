package loop

import (
	"strings"
	"testing"
)

func TestAnOwnerThatLooksLikeTextIsLogged(t *testing.T) {
	clock := newTestClock()
	ts := start(t, withClock(clock))
	for _, owner := range []uint64{0, 1, 0x9e3779b97f4a7c15} {
		ts.connect(t).acquire(owner, "k")
	}
	if ts.log.has("below 0.3") {
		t.Fatalf("ordinary owners are logged: %s", ts.log.text())
	}
	for range 3 {
		c := ts.connect(t)
		c.write([]byte("A\x00\x00\x00\x1emonthly-invoices\n")) // wait, lease and key, but no owner
		c.next()
	}
	if n := strings.Count(ts.log.text(), "below 0.3"); n != 1 {
		t.Errorf("%d warnings for three connections, want 1: %s", n, ts.log.text())
	}
}
