//go:build compat

package compat

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"unicode/utf16"

	"ticketing/test/kit/require"
)

// poolFile is a pool file with every part of the format. Three of its devices are in.
const poolFile = `# The devices of a rig.
gpu/0 CARD=0 CARD_NAME="the first"
gpu/1	CARD=1	CARD_NAME='$not expanded'

gpu/2 CARD=2 CARD_NAME=no#comment # a comment
gpu/3 CARD=3 CARD_NAME=broken out # memory errors
`

// writeFile returns the path of a new file in a directory of its own.
func writeFile(t *testing.T, name, content string) string {
	path := filepath.Join(t.TempDir(), name)
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// observePoolFiles notes what ticket run --pool gives its command, and how it exits. No job has a choice
// between devices, because it is not promised which of the free ones it gets.
func observePoolFiles(t *testing.T, v version, f *facts) {
	s := v.serveRules3(t)
	job := func(subject, file string, env []string, flags ...string) {
		args := append([]string{"run", "--pool", file}, flags...)
		cmd := v.ticket(t, s, append(args, "--", "printenv", "TICKET_KEYS", "TICKET_HELD_DEVICES", "CARD", "CARD_NAME")...)
		cmd.Env = append(cmd.Env, env...)
		r := run(t, cmd)
		f.add("ticket run --pool, "+subject, fmt.Sprintf("%s, stdout %q", r.end, r.stdout))
	}
	const byteOrderMark = "\ufeff"
	fromWindows := byteOrderMark + strings.ReplaceAll(poolFile, "\n", "\r\n")
	inUTF16 := require.Value(binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune(fromWindows))))
	file := writeFile(t, "devices", poolFile)

	job("all devices that are in", file, nil, "--take", "3")
	job("a file with CRLF and a byte order mark", writeFile(t, "devices", fromWindows), nil, "--take", "3")
	job("a file in UTF-16", writeFile(t, "devices", string(inUTF16)), nil, "--take", "3")
	job("a variable selects one device", file, []string{"CARD=1"})
	job("a variable selects two devices", file, []string{"CARD=0,2"}, "--take", "2")
	job("a variable selects too few devices", file, []string{"CARD=1"}, "--take", "2")
	job("a variable selects an unknown device", file, []string{"CARD=9"})
	job("--shared", file, nil, "--shared")
	job("--limit 2", file, nil, "--limit", "2")
	job("one device passes a check that prints", file, nil, "--check", `echo checking; test "$CARD" = 2`)
	job("-n -E 9, no device passes the check", file, nil, "-n", "-E", "9", "--check", "false")
	job("-n -E 9, too few devices are in", file, nil, "-n", "-E", "9", "--take", "4")

	inPool := func(command ...string) string {
		return run(t, v.ticket(t, s, append([]string{"run", "--pool", file, "--"}, command...)...)).end
	}
	f.add("ticket run --pool, the command exits with 7", inPool("sh", "-c", "exit 7"))
	f.add("ticket run --pool, inside a job of the same pool", inPool(v.program(t, "ticket"), "run", "--pool", file, "--", "true"))

	run(t, v.ticket(t, s, "acquire", "gpu/0 gpu/1", "--lease", "1h"))
	job("one device is free", file, nil)
	job("-n, too few devices are free", file, nil, "-n", "--take", "2")
	job("-n -E 9, too few devices are free", file, nil, "-n", "-E", "9", "--take", "2")
}

// observeLeftovers notes whether a process that the command has left behind outlives ticket run.
func observeLeftovers(t *testing.T, v version, f *facts) {
	s := v.serveRules3(t)
	expand := strings.NewReplacer("FILE", writeFile(t, "devices", poolFile))
	for _, line := range []string{"run job", "run job --end-leftovers", "run --pool FILE", "run --pool FILE --end-leftovers=false"} {
		args := append(strings.Fields(expand.Replace(line)), "--", "sh", "-c", "sleep 600 >/dev/null 2>&1 & echo $!; exit 7")
		r := run(t, v.ticket(t, s, args...))
		leftover, err := strconv.Atoi(strings.TrimSpace(string(r.stdout)))
		require.NoError(t, err)
		f.add("ticket "+line+", the command exits with 7", r.end)
		f.add("ticket "+line+" leaves a process running", syscall.Kill(leftover, syscall.SIGKILL) == nil)
	}
}

// observePoolListings notes how scripts see a pool with a device in each state, and the job that waits for it.
func observePoolListings(t *testing.T, v version, f *facts) {
	s := v.serveRules3(t)
	run(t, v.ticket(t, s, "acquire", "gpu/0", "--lease", "1h", "--note", "training"))
	connect2(t, s.Addr, "").send(acquireForJob2(1, hourMillis, 2, "waiter", "gpu/0", "gpu/1"))
	awaitAnyWaiter(t, s)

	const inspect = "ticket inspect --pool FILE"
	file := writeFile(t, "devices", poolFile)
	f.addResult(inspect, run(t, v.ticket(t, s, "inspect", "--pool", file)))
	r := run(t, v.ticket(t, s, "inspect", "--pool", file, "--json"))
	f.addResult(inspect+" --json", r)
	var pool struct{ Devices []map[string]any }
	require.NoError(t, json.Unmarshal(r.stdout, &pool))
	for _, device := range pool.Devices {
		f.addFields(fmt.Sprint(inspect, " --json: ", device["key"]), device, "state", "variables", "comment")
	}

	for _, query := range []string{"", "?prefix=gpu/&contains=1&limit=100", "?prefix=other", "?limit=101"} {
		route := "GET /locks/waiting" + query
		f.addResponse(route, request(t, s.HTTP, route))
	}
	var waiting struct {
		Waiters          []map[string]any
		Total, Positions int
	}
	require.NoError(t, json.Unmarshal(get(t, s.HTTP, "/locks/waiting"), &waiting))
	f.add("GET /locks/waiting: listed waiters, total and positions", fmt.Sprint(len(waiting.Waiters), waiting.Total, waiting.Positions))
	for _, waiter := range waiting.Waiters {
		f.addFields("GET /locks/waiting: the waiter", waiter, "named_keys", "reserved_keys")
	}
}

// addFields adds the values of some fields of a JSON object.
func (f *facts) addFields(subject string, object map[string]any, names ...string) {
	for _, name := range names {
		f.add(subject+": "+name, string(require.Value(json.Marshal(object[name]))))
	}
}

// observeStrandedHosts notes how a client is reported that keeps probing a follower, as one does that cannot reach the leader.
func observeStrandedHosts(t *testing.T, v version, f *facts) {
	d := newCluster(t, v)
	d.startNew(v)
	d.writeEntry(d.client()) // a leader that no client reaches would hand over
	before := len(*f)
	d.inOneTerm(func(leader *node) {
		*f = (*f)[:before]
		follower := d.except(leader)[0]
		c := connect2(t, follower.Addr, "")
		var s status
		require.Eventually(t, "a stranded host, or another leader", func() bool {
			c.exchange(release2(1, "a"), 1)
			s = follower.status()
			return len(s.StrandedHosts) > 0 || s.leads()
		})
		f.add("follower: GET /status: stranded_hosts", s.StrandedHosts)
		f.add("leader: GET /status: stranded_hosts", leader.status().StrandedHosts)
	})
}

// observeDays notes that the durations of ticketd may have days.
func observeDays(t *testing.T, v version, f *facts) {
	for _, line := range []string{"check --grant-after 49d", "check --max-lease 2d"} {
		cmd := exec.Command(v.program(t, "ticketd"), strings.Fields(line)...)
		cmd.Dir = t.TempDir()
		f.add("ticketd "+line, run(t, cmd).end)
	}
	f.add("ticketd serve --max-lease 1d12h: max_lease_s", statusOf(t, v.serveRules3(t, "--max-lease", "1d12h")).MaxLease)
}

// observeJudgedPhases notes that ticketjepsen reads the phases of a recorded run, with their longest time
// without a grant. It refuses a field that it does not know, so a renamed one would make such runs unreadable.
func observeJudgedPhases(t *testing.T, v version, f *facts) {
	const (
		ops = `{"client":1,"conn":1,"kind":"acquire","key":"k","lease":5,"call":1000,"return":9000,"outcome":"A","token":"7"}
{"client":1,"conn":1,"kind":"release","key":"k","token":"7","call":12000,"return":20000,"outcome":"R"}
`
		description = `{"standalone":true,"end":30000,"events":[{"from":0,"until":30000,"kind":"calm"}],
"phases":[{"event":0,"requests":2,"grants":1,"open":0,"turned_away":0,"longest_gap":21000}]}`
	)
	dir := filepath.Dir(writeFile(t, "ops.jsonl", ops))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "run.json"), []byte(description), 0o600))
	f.add("ticketjepsen judge, a run with phases[].longest_gap", run(t, exec.Command(v.program(t, "ticketjepsen"), "judge", dir)).end)
}
