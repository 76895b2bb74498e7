package ground

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ticketing/test/cluster"
	"ticketing/test/need"
)

// A bug that would be planted nowhere would let every run pass.
func TestABugThatCanNotBePlanted(t *testing.T) {
	need.Nightly(t) // it compiles the server a second time
	canary := cluster.Build(t, ticketd, "-tags", "canary")
	for _, c := range []struct{ program, bug, says string }{
		{cluster.Build(t, ticketd), "release-by-any-token", "-tags canary"},
		{canary, "fly", `no bug "fly"`},
		{filepath.Join(t.TempDir(), "none"), "release-by-any-token", "no such file"},
	} {
		dir := t.TempDir()
		g, err := New(Options{Program: c.program, Dir: dir, Nodes: 3, Netns: Missing("netns") == "", Disks: Missing("disks") == "", Bug: c.bug})
		if g != nil || err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s in %s: %v, %v", c.bug, c.program, g, err)
		}
		nothingLeft(t, dir)
		if left, err := filepath.Glob(filepath.Join(dir, "disk*")); len(left) > 0 || err != nil {
			t.Errorf("disks are left: %q, %v", left, err)
		}
	}
}

func TestAPlantedBug(t *testing.T) {
	t.Parallel()
	need.Nightly(t) // it compiles the server a second time
	canary := cluster.Build(t, ticketd, "-tags", "canary")
	for bug, planted := range map[string]bool{"": false, "release-by-any-token": true} {
		s := begin(t, Options{Program: canary, Bug: bug})
		c, lock := s.grant("k", time.Hour)
		err := c.Release(t.Context(), "k", lock.Token()+1)
		if released := err == nil; released != planted {
			t.Errorf("with the bug %q, a release with the wrong token: %v", bug, err)
		}
	}
}
