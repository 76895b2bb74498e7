//go:build compat

package compat

import (
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"ticketing/test/kit/require"
)

// stampedAcquire2 waits for an hour for one of the keys, without a holder ID. Its number is its note.
func stampedAcquire2(number uint64, try int, stamp uint64, keys ...string) string {
	header := "V" + u32(hourMillis) + u32(hourMillis) + u64(number) + u16(1) + u16(try) + u8(len(keys)) + u8(1) + u8(0) + u64(stamp)
	return fmt.Sprintf("%s%s %d\n", header, strings.Join(keys, " "), number)
}

// askTime2 returns the server's log time. The frame must echo the number of the request.
func askTime2(c *wire, number uint64) uint64 {
	c.send("C" + u64(number) + "\n")
	frame := readFrame2(c)
	time, ok := strings.CutPrefix(frame, "C"+u64(number))
	if !ok || len(time) != 8+len("\n") {
		c.t.Fatalf("a request for the log time gets %q", frame)
	}
	return binary.BigEndian.Uint64([]byte(time))
}

func askForRelay2(key string) string { return "Y" + u8(0) + key + "\n" }

// observeStamps notes in which order wire 2 serves acquires with stamps.
func observeStamps(t *testing.T, v version, f *facts) {
	c := connectForJobs(t, v.serveRules3(t).Addr)
	f.addTranscript(c, []step{{"a free key, with the stamp 0", stampedAcquire2(1, 0, 0, "a"), 1}})
	told := askTime2(c, 2)
	f.add("the log time is 0", told == 0)
	c.send(stampedAcquire2(3, 0, 0, "a") + stampedAcquire2(4, 0, 1<<62, "a") + stampedAcquire2(5, 0, told-1, "a"))
	f.addTranscript(c, []step{
		{"a release serves the early stamp, which came last", release2(nthToken(1), "a"), 2},
		{"then the stamp 0, which counts as now", release2(nthToken(2), "a"), 2},
		{"then the stamp from the future, which does so too", release2(nthToken(3), "a"), 2},
	})
}

// observeRelays notes how members answer a request for a relay, and how the relay is reported.
func observeRelays(t *testing.T, v version, f *facts) {
	d := newCluster(t, v)
	d.startNew(v)
	d.writeEntry(d.client())
	before := len(*f)
	d.inOneTerm(func(leader *node) {
		*f = (*f)[:before]
		d.settle()
		f.add("leader: ask for a relay", connect2(t, leader.Addr, "").exchange(askForRelay2("a"), 1))
		follower := d.except(leader)[0]
		c := connect2(t, follower.Addr, "")
		c.send(askForRelay2("a"))
		answer := readFrame2(c)
		f.add("follower: ask for a relay", strings.ReplaceAll(fmt.Sprintf("%q", answer), leader.Addr, "LEADER_ADDRESS"))
		if !strings.HasPrefix(answer, "Y") { // no further frame follows, as during an election
			return
		}
		f.add("follower: the frame after that", c.exchange("", 1))
		f.addTranscript(c, []step{{"follower: a relayed release", release2(1, "a"), 1}})
		f.add("follower: GET /status: relayed_hosts", follower.status().RelayedHosts)
		f.add("leader: GET /status: relayed_hosts", leader.status().RelayedHosts)
	})
}

// observeMissingChecks notes how ticket run --pool exits if its check cannot be run for any device.
func observeMissingChecks(t *testing.T, v version, f *facts) {
	s := v.serveRules3(t)
	file := writeFile(t, "devices", poolFile)
	for _, check := range []string{"exit 126", "exit 127"} {
		f.add("ticket run --pool --check '"+check+"'", run(t, v.ticket(t, s, "run", "--pool", file, "--check", check, "--", "true")).end)
	}
}

// observeJudgedRelays notes that ticketjepsen reads the requests that a follower has relayed.
func observeJudgedRelays(t *testing.T, v version, f *facts) {
	const op = `{"client":1,"conn":1,"node":2,"relayed_to":%d,"kind":"acquire","key":"k","lease":5,"call":1000,"return":9000,"outcome":"A","token":"7"}` + "\n"
	for _, leader := range []int{1, -1} {
		dir := filepath.Dir(writeFile(t, "ops.jsonl", fmt.Sprintf(op, leader)))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "run.json"), []byte(`{"end":30000}`), 0o600))
		f.add(fmt.Sprint("ticketjepsen judge, a request with relayed_to ", leader), run(t, exec.Command(v.program(t, "ticketjepsen"), "judge", dir)).end)
	}
}
