//go:build compat

package compat

import (
	"encoding/json"
	"fmt"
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

// announcedLimit finds the milliseconds of --max-lease in a challenge.
var announcedLimit = regexp.MustCompile(`\.[a-z]*m(\d+)[a-z]*\.d\.q\n$`)

// serveWithMaxLease starts a server with the given limit. Its store is from before the limit, so there is no
// waiting period. The key "old" is held from that time, with the first token and for an hour.
func (v version) serveWithMaxLease(t *testing.T, limit string) *cluster.Server {
	d := newStandalone(t, t.TempDir())
	n := d.nodes[0]
	d.startAll(v.server(t, "--token-floor", tokenFloor))
	connect2(t, n.Addr, "").exchange(acquire2(0, 3600, 1, "old"), 1)
	d.startAll(v.server(t, "--token-floor", tokenFloor, "--max-lease", limit))
	return n.Server
}

// observeMaxLease notes what --max-lease refuses. Every request names its lease, because what
// happens to a default lease above the limit is up to the client.
func observeMaxLease(t *testing.T, v version, f *facts) {
	s := v.serveWithMaxLease(t, "1m")
	if m := announcedLimit.FindStringSubmatch(dialWire(t, s.Addr, nil).readLine()); m != nil {
		f.add("the limit in the nonce", m[1])
	}
	f.addTranscript(connect2(t, s.Addr, ""), []step{
		{"acquire above the limit", acquire2(0, 61, 1, "a"), 1},
		{"acquire at the limit", acquire2(0, 60, 2, "a"), 1},
		{"renew above the limit", renew2(nthToken(2), 61, "a"), 1},
		{"release later above the limit", "D" + u64(nthToken(2)) + u32(60_001) + "a\n", 1},
		{"renew at the limit", renew2(nthToken(2), 60, "a"), 1},
	})
	f.addTranscript(connect3(t, s, ""), []step{{"wire 3: acquire above the limit", acquire3(1, 0, 61, "b"), 1}})
	token := fmt.Sprint(nthToken(2))
	for _, route := range []string{
		"POST /acquire?key=b&lease=61s", "POST /renew?key=a&lease=61s&token=" + token, "POST /release?key=a&after=61s&token=" + token,
	} {
		r := request(t, s.HTTP, route)
		f.addCall(route, r)
		f.add(route+": max_lease_s", string(jsonField(t, r.body, "max_lease_s")))
	}
	for _, line := range []string{
		"acquire b --lease 61s --json", "run b --lease 61s -- true", "renew a --lease 61s " + token, "release a --after 61s " + token,
	} {
		f.addResult("ticket "+line, run(t, v.ticket(t, s, strings.Fields(line)...)))
	}
	f.add("GET /status: max_lease_s", string(jsonField(t, get(t, s.HTTP, "/status"), "max_lease_s")))
	observeFinding(t, v, f, s, "lease_too_long")

	fresh := v.serveRules3(t, "--max-lease", "1h")
	observeFinding(t, v, f, fresh, "waiting_period")
}

// observeReserve notes how a holder gets into a full server.
func observeReserve(t *testing.T, v version, f *facts) {
	const maxConns = 4 // a smaller server has no reserve
	s := v.serveRules3(t, fmt.Sprint("--max-conns=", maxConns))
	for i := range maxConns {
		connect2(t, s.Addr, "").exchange(acquire2(0, 3600, 1, fmt.Sprint("held-", i)), 1)
	}
	c := dialWire(t, s.Addr, readFrame2)
	f.add("the first line", fmt.Sprintf("%q", c.readLine()))
	c.send("\n")
	hash, nonce, _ := strings.Cut(strings.TrimSuffix(c.readLine(), "\n"), " ")
	f.add("the answer to a keep-alive begins with", hash)
	c.send(digest2("", nonce))
	f.addTranscript(c, []step{{"renew", renew2(nthToken(1), 3600, "held-0"), 1}})
}

// observeCheck notes the exit codes of ticketd check.
func observeCheck(t *testing.T, v version, f *facts) {
	dir := t.TempDir()
	for _, line := range []string{
		"check", "check --max-keys 0", "check --auth-token-file missing", "check --require-store",
		"check --cluster c --members 127.0.0.1,127.0.0.2,127.0.0.3 --address 127.0.0.1 --memory --max-lease 1m",
		"check --cluster c --members 127.0.0.1,127.0.0.2,127.0.0.3 --address 127.0.0.1 --memory",
	} {
		cmd := exec.Command(v.program(t, "ticketd"), strings.Fields(line)...)
		cmd.Dir = dir
		f.add("ticketd "+line, run(t, cmd).end)
	}
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	f.add("files that ticketd check has created", len(entries))
}

// observeStaleStore notes how a member on a reverted disk is reported.
func observeStaleStore(t *testing.T, v version, f *facts) {
	d := newCluster(t, v)
	d.startNew(v)
	reverted := d.except(d.leader())[0]
	reverted.stop(syscall.SIGTERM)
	older := filepath.Join(t.TempDir(), "older")
	require.NoError(t, os.CopyFS(older, os.DirFS(reverted.dir)))
	reverted.start(reverted.command)
	d.writeEntry(d.client())
	d.settle() // the leader has now met a later start than the copy knows of
	reverted.stop(syscall.SIGTERM)
	leader := d.leader()
	reverted.dir = older
	reverted.start(reverted.command)
	observeFinding(t, v, f, leader.Server, "stale_store")
}

// observeFinding waits until ticket doctor reports a check, whose name scripts may rely on. It notes
// no other finding, because those depend on the machine.
func observeFinding(t *testing.T, v version, f *facts, s *cluster.Server, check string) {
	t.Helper()
	require.Eventually(t, "ticket doctor to report "+check, func() bool {
		r := run(t, v.ticket(t, s, "doctor", "--json"))
		var report struct {
			Findings []struct{ Check, Severity string }
		}
		if json.Unmarshal(r.stdout, &report) != nil {
			return false // it has reached no server
		}
		for _, finding := range report.Findings {
			if finding.Check == check {
				f.add("ticket doctor, the check "+check, finding.Severity)
				f.add("ticket doctor, the check "+check, r.end)
				return true
			}
		}
		return false
	})
}

// jsonField returns the text of one field of a JSON object, or nothing if there is no such field.
func jsonField(t *testing.T, object []byte, name string) []byte {
	t.Helper()
	var fields map[string]json.RawMessage
	require.NoError(t, json.Unmarshal(object, &fields))
	return fields[name]
}
