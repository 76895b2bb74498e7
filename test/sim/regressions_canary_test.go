//go:build canary

package sim

import (
	"os"
	"os/exec"
	"slices"
	"testing"

	"ticketing/planted"
)

// plantedBug names the bug that the child of the test below has to have.
const plantedBug = "SIM_BUG"

// A bug stays planted in its process: each has one of its own.
func TestThePlantedBugsOfOldStoriesAreStillFound(t *testing.T) {
	if name := os.Getenv(plantedBug); name != "" {
		if !planted.Plant(name) {
			t.Fatalf("there is no bug %q", name)
		}
		for _, r := range regressions(t) {
			if r.bug == name && !fails(&r) {
				t.Errorf("no check catches the bug: %s", r.line)
			}
		}
		return
	}
	for _, r := range regressions(t) {
		if r.bug == "" {
			continue
		}
		child := exec.Command(os.Args[0], "-test.run", "^"+t.Name()+"$")
		child.Env = append(os.Environ(), plantedBug+"="+r.bug)
		if said, err := child.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", r.bug, err, said)
		}
	}
}

func fails(r *regression) bool {
	res := r.live()
	return res.Failed() && slices.Contains(Checks, res.Failure.Check)
}
