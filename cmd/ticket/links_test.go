package main

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"ticketing/test/kit/need"
)

// ticket only asks servers. Their handlers would make it larger and slower to start, which
// a script pays for with every lock.
func TestTicketLinksNoPartOfTheServer(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	out, err := exec.Command("go", "list", "-deps", ".").Output()
	linked := strings.Fields(string(out))
	if err != nil || !slices.Contains(linked, "ticketing/client") {
		t.Fatalf("go list: %v\n%s", err, out)
	}
	for _, name := range linked {
		if name == "net/http/pprof" || strings.HasPrefix(name, "ticketing/server") {
			t.Errorf("ticket links %s", name)
		}
	}
}
