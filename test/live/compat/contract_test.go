//go:build compat

package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// Servers are usually upgraded long before the applications. The release brings its own conformance
// suite, since today's also asks for what has been corrected since.
func TestReleasedClientsKeepTheirContractWithTodaysServer(t *testing.T) {
	const sample = "^Note/|^Names the holder/(after a wait|but not beyond)|^Release later/at least keeps|^Keeps its position/its connection is reset|/the leader is killed$"
	const scenariosAtATime = "24" // fewer than the suite would take, because other tests run beside it
	t.Parallel()
	suite := exec.Command("go", "run", "-buildvcs=false", "-overlay", takeUpgradeSteps(t), "./test/live/conformance",
		"-ticketd", today.program(t, "ticketd"), "-clients", "go,python,typescript,java",
		"-parallel", scenariosAtATime, "-run", need.Size(sample, "."), "-seed", fmt.Sprint(need.Seed(t)))
	t.Logf("%s", output(t, lastRelease.source(t), suite))
}

// upgradeSteps are the changelog's steps for the servers that the release's suite runs. They change one file each, and no client.
var upgradeSteps = []struct{ file, before, after string }{
	// Send a secret with each change.
	{"servers.go", "opt.Program, opt.Dir = w.ticketd, dir", "opt.Program, opt.Dir, opt.AdminSecret = w.ticketd, dir, rivalSecret"},
	// List the client secret in the rights file.
	{
		"scenarios_calls.go", `\n", limitedSecret))`,
		`\n[everybody]\nsecrets = [%q, %q]\nwrite = ['']\n", limitedSecret, rivalSecret, clientSecret))`,
	},
	// This file only made the server close the connections of a removed secret, which it now does without one.
	{"scenarios_connecting.go", `"--rights-file", s.file("rights.toml", "[others]\nsecrets = ['another-teams-secret']\nread = ['']\n")`, ""},
}

// takeUpgradeSteps returns an overlay for the go command, because other tests share the release's source.
func takeUpgradeSteps(t *testing.T) (overlay string) {
	dir := t.TempDir()
	replace := map[string]string{}
	for _, step := range upgradeSteps {
		original, edited := filepath.Join("test", "live", "conformance", step.file), filepath.Join(dir, step.file)
		text, err := os.ReadFile(filepath.Join(lastRelease.source(t), original))
		require.NoError(t, err)
		if n := strings.Count(string(text), step.before); n != 1 {
			t.Fatalf("%s has %q %d times: after a release, delete the steps of the one before", original, step.before, n)
		}
		require.NoError(t, os.WriteFile(edited, []byte(strings.Replace(string(text), step.before, step.after, 1)), 0o644))
		replace[original] = edited
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	require.NoError(t, err)
	overlay = filepath.Join(dir, "overlay.json")
	require.NoError(t, os.WriteFile(overlay, text, 0o644))
	return overlay
}
