//go:build compat

package compat

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/require"
)

// tryAcquire asks for a new key. It returns the opcode of the answer, or "" if the server
// hangs up, and the token of a grant.
func tryAcquire(t *testing.T, s *cluster.Server) (op string, token uint64) {
	c := connect2(t, s.Addr, "")
	c.send(acquire2(0, 3600, 1, rand.Text()))
	frame := readFrame2(c)
	if strings.HasPrefix(frame, "A") {
		token = binary.BigEndian.Uint64([]byte(frame[1:]))
	}
	return frame[:min(1, len(frame))], token
}

func mustGrant(d *deployment) (token uint64) {
	d.t.Helper()
	require.Eventually(d.t, "a grant", func() bool {
		_, token = tryAcquire(d.t, d.leader().Server)
		return token != 0
	})
	return token
}

// rollbackFloor runs the shell expression that the manual gives for a rollback.
func rollbackFloor(t *testing.T) string {
	page, err := os.ReadFile(filepath.Join(repositoryRoot, "docs/UPGRADING.md"))
	require.NoError(t, err)
	m := regexp.MustCompile("`--token-floor (\\$\\(\\([^`]*\\)\\))`").FindSubmatch(page)
	if m == nil {
		t.Fatal("UPGRADING.md does not say which --token-floor a rollback needs")
	}
	return string(bytes.TrimSpace(output(t, "", exec.Command("sh", "-c", "echo "+string(m[1])))))
}

// Each start is without the tokens of the one before, so only the seeds keep them rising.
func TestTokensRiseWithoutAStoreFromAReleaseAndBack(t *testing.T) {
	forEach(t, oldestInCI(releases(rules2)), func(t *testing.T, released version) {
		for _, loss := range []string{"memory", "lost store", "lost cluster"} {
			t.Run(loss, func(t *testing.T) {
				var last uint64
				startAnew := func(v version, args ...string) {
					d := newStandalone(t, t.TempDir())
					switch loss {
					case "memory":
						args = append(args, "--memory")
					case "lost cluster":
						d = newCluster(t, v)
					}
					d.startAll(v.server(t, args...))
					defer d.stopAll(syscall.SIGKILL)
					token := mustGrant(d)
					if token <= last {
						t.Fatalf("%s with %q issues token %d after %d", v, args, token, last)
					}
					last = token
				}
				startAnew(released)
				startAnew(today)
				startAnew(released, "--token-floor", rollbackFloor(t))
				startAnew(today)
			})
		}
	})
}

// The store keeps the counter, so this rollback needs no floor.
func TestTokensRiseOverARollbackThatKeepsTheStore(t *testing.T) {
	forEachRelease(t, func(t *testing.T, released version) {
		d := newStandalone(t, t.TempDir())
		d.startNew(released) // with rules that it knows, and without a grant
		d.startAll(today.server(t))
		before := mustGrant(d)
		d.startAll(released.server(t))
		if token := mustGrant(d); token <= before {
			t.Errorf("token %d after %d", token, before)
		}
	})
}

// crash sends a release an acquire for which it has no token. It logs that and panics.
func crash(n *node) {
	if op, _ := tryAcquire(n.t, n.Server); op != "" {
		n.t.Fatalf("the release answers %q, so this test does not ruin its store", op)
	}
	require.Eventually(n.t, "the release to panic", func() bool { return !n.Running() })
	n.Server = nil
}

func floorFlag(floor uint64) string { return fmt.Sprint("--token-floor=", floor) }

func awaitLog(n *node, text string) {
	n.t.Helper()
	require.Eventually(n.t, "the log to say "+text, func() bool { return strings.Contains(n.Log.String(), text) })
}

func TestNewStoreThatAReleaseRuinedWithTheHighestFloorServesAgain(t *testing.T) {
	forEach(t, beforeRules4, func(t *testing.T, released version) {
		earlier := newStandalone(t, t.TempDir())
		earlier.startNew(released)
		before, d := mustGrant(earlier), newStandalone(t, t.TempDir())
		d.startAll(released.server(t, floorFlag(math.MaxUint64)))
		crash(d.nodes[0])
		d.startAll(today.server(t))
		if token := mustGrant(d); token <= before {
			t.Errorf("token %d is not above %d, which the clock gave an earlier store", token, before)
		}
	})
}

// Only under rules 3 does a floor apply to a store that has issued a token.
func TestUsedStoreThatAReleaseRuinedWithTheHighestFloorServesAgain(t *testing.T) {
	t.Parallel()
	d := newStandalone(t, t.TempDir())
	d.startNew(release110)
	held := mustGrant(d)
	d.startAll(release110.server(t, floorFlag(math.MaxUint64)))
	crash(d.nodes[0])
	d.startAll(today.server(t))
	wantHeld(d, held)
	if token := mustGrant(d); token <= held {
		t.Errorf("token %d after %d", token, held)
	}
}

func wantHeld(d *deployment, token uint64) {
	d.t.Helper()
	locks := locksOf(d.leader())
	if len(locks) == 0 || locks[0].Token != token {
		d.t.Errorf("the oldest lock of %+v does not have token %d", locks, token)
	}
}

// Tokens that were issued can't be taken back, so these stores keep their locks and grant
// only what is left. The flag stays, as it would in a settings file.
func TestStoreThatAReleaseBroughtNearTheLastTokenOpens(t *testing.T) {
	forEach(t, oldestInCI(beforeRules4), func(t *testing.T, released version) {
		for _, mode := range []string{"standalone", "cluster"} {
			t.Run(mode, func(t *testing.T) {
				const floor = math.MaxUint64 - 2
				d := newStandalone(t, t.TempDir())
				if mode == "cluster" {
					d = newCluster(t, released)
				}
				d.startAll(released.server(t, floorFlag(floor)))
				require.Eventually(t, "a token", func() bool { tryAcquire(t, d.leader().Server); return len(locksOf(d.leader())) > 0 })
				for range 2 { // the second start applies the acquire that found no token
					d.startAll(today.server(t, floorFlag(floor)))
					require.Eventually(t, "an acquire to get busy", func() bool {
						op, _ := tryAcquire(t, d.leader().Server)
						return op == "B"
					})
					wantHeld(d, floor+1)
					awaitLog(d.nodes[0], "tokens are running out")
				}
			})
		}
	})
}

func TestStandaloneServerSaysThatOldRulesIgnoreAFloor(t *testing.T) {
	t.Parallel()
	d := newStandalone(t, t.TempDir())
	d.startNew(release100)
	mustGrant(d)
	d.startAll(today.server(t, "--token-floor", tokenFloor))
	awaitLog(d.nodes[0], "--token-floor is ignored")
}
