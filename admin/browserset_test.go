//go:build browser

package admin

import (
	"fmt"
	"testing"
)

// The keys of a set have one token, and are shown, waited for and released each by itself.
func TestASetInABrowser(t *testing.T) {
	s := alone()
	s.held = []Lock{{Key: "from", Token: 7, HeldS: 2, RemainingS: 9, Keys: 2}, {Key: "to", Token: 7, HeldS: 2, RemainingS: 9, Keys: 2, Waiters: 1}}
	s.queue = []Waiter{{Owner: 5}}
	p, server := open(t, s, wide)
	rows(p, 2)
	for i, want := range []string{"from", "to"} {
		if got := text(p, fmt.Sprintf("#locks tbody tr:nth-child(%d) .key", i+1)); got != want {
			t.Errorf("row %d is of %q, want %q", i+1, got, want)
		}
	}
	click(p, "#locks tr:nth-child(2) .quiet")
	says(p, "#locks tr:nth-child(2) + .queue", "5 no timeout")
	click(p, "#locks tr:nth-child(1) .release")
	if got := text(p, "#ask-key"); got != "from" {
		t.Errorf("asked for as %q", got)
	}
	quiet(t, p, server, "")
}
