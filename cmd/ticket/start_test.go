package main

import (
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"testing"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/require"
)

// A script pays for this at each command, and so does every program that imports the client. One large regular
// expression has taken 2 MB, and a quarter of the processor time of "ticket run".
func TestNoPackageDoesMuchWorkAtTheStart(t *testing.T) {
	t.Parallel()
	const maxBytes = 64 << 10
	version := exec.Command(cluster.Build(t, "ticketing/cmd/ticket"), "version")
	version.Env = append(os.Environ(), "GODEBUG=inittrace=1")
	packages := regexp.MustCompile(`init (\S+) @.* (\d+) bytes`).FindAllStringSubmatch(string(require.Value(version.CombinedOutput())), -1)
	if len(packages) == 0 {
		t.Fatal("the runtime has reported no package")
	}
	for _, p := range packages {
		if bytes := require.Value(strconv.Atoi(p[2])); bytes > maxBytes {
			t.Errorf("%s allocates %d bytes before main runs: do that work when it is first needed", p[1], bytes)
		}
	}
}
