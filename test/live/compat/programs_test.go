//go:build compat

package compat

import (
	"bytes"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/need"
)

const repositoryRoot = "../../.."

func TestMain(m *testing.M) {
	// The developer's own settings must not reach the programs under test.
	for _, setting := range os.Environ() {
		if name, _, _ := strings.Cut(setting, "="); strings.HasPrefix(name, "TICKET") && name != "TICKETD_IO_LOOPS" {
			_ = os.Unsetenv(name)
		}
	}
	m.Run()
}

// version selects the source that programs are built from: a release, or the working tree.
type version struct{ cluster.Release }

var (
	release100 = version{cluster.Release100}
	release110 = version{cluster.Release110}
	release120 = version{cluster.Release120}
	release130 = version{cluster.Release130}
	release140 = version{cluster.Release140}
	release150 = version{cluster.Release150}
	release160 = version{cluster.Release160}
	release170 = version{cluster.Release170}
	release180 = version{cluster.Release180}
	today      = version{cluster.Release{Name: "today", Rules: rules6}}
)

func (v version) String() string { return v.Name }

// releases returns the releases that know the given rules, oldest first.
func releases(rules int) (all []version) {
	for _, r := range cluster.Releases {
		if r.Rules >= rules {
			all = append(all, version{r})
		}
	}
	return all
}

// since returns the given release and all later ones, oldest first.
func since(first version) []version {
	all := releases(first.Rules)
	return all[slices.Index(all, first):]
}

// beforeRules4 are the releases whose members cannot change.
var beforeRules4 = []version{release100, release110}

// withRules4 are the releases whose members can change, and whose stores have no pools.
var withRules4 = []version{release120, release130, release140, release150}

// withRules5 are the releases that have pools, and whose stores have the switch to rules 6 ahead of them.
var withRules5 = []version{release160, release170}

// beforeRelays are the releases whose members neither relay a client nor accept a relayed one.
var beforeRelays = slices.Concat(beforeRules4, withRules4, withRules5)

// oldestInCI and newestInCI keep CI short. They choose one version for a slow test, unless NIGHTLY=1.
func oldestInCI(all []version) []version { return need.Size(all[:1], all) }
func newestInCI(all []version) []version { return need.Size(all[len(all)-1:], all) }

// forEachRelease runs test once for each release, in parallel.
func forEachRelease(t *testing.T, test func(t *testing.T, released version)) {
	forEach(t, releases(rules2), test)
}

func forEach(t *testing.T, versions []version, test func(t *testing.T, released version)) {
	t.Parallel()
	for _, released := range versions {
		t.Run(released.Name, func(t *testing.T) {
			t.Parallel()
			test(t, released)
		})
	}
}

// Go holds back the parallel tests until this one has ended, so the compiler does not starve their servers.
func TestEveryReleaseBuilds(t *testing.T) {
	for _, release := range cluster.Releases {
		release.Program(t, "ticketd")
		release.Program(t, "ticket")
	}
}

// program builds cmd/name and returns its path.
func (v version) program(t *testing.T, name string) string {
	t.Helper()
	if v != today {
		return v.Program(t, name)
	}
	return cluster.Build(t, "ticketing/cmd/"+name)
}

// server describes ticketd serve with extra flags.
func (v version) server(t *testing.T, args ...string) cluster.Command {
	t.Helper()
	return cluster.Command{Program: v.program(t, "ticketd"), Args: args}
}

// source returns the root of the version's module.
func (v version) source(t *testing.T) string {
	t.Helper()
	if v == today {
		return repositoryRoot
	}
	return v.Source(t)
}

// output runs cmd in dir and returns its standard output. It has to succeed.
func output(t *testing.T, dir string, cmd *exec.Cmd) []byte {
	t.Helper()
	var stderr bytes.Buffer
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s%s", cmd, err, out, &stderr)
	}
	return out
}
