package recovery

import (
	"embed"
	"testing"

	"ticketing/test/kit/need"
	"ticketing/test/model/mutation"
)

//go:embed bugs/go.txt
var goBugFile embed.FS

// plantGoBugs returns the bugs, and the flag with which the go command compiles them in.
func plantGoBugs(t *testing.T) (bugs []mutation.Bug, overlay string) {
	bugs, err := mutation.Load(goBugFile)
	if err == nil {
		overlay, err = mutation.OverlayOf(t.TempDir(), bugs)
	}
	if err != nil {
		t.Fatal(err)
	}
	return bugs, overlay
}

func TestEveryBugOfGoFits(t *testing.T) {
	need.Slow(t)
	plantGoBugs(t)
}
