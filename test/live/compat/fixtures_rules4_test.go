//go:build compat

package compat

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"ticketing/test/kit/require"
)

// observeDetailedRequests notes the answers to the frames X and D.
func observeDetailedRequests(t *testing.T, v version, f *facts) {
	s := v.serveRules3(t)
	f.add("the challenge ends in .d.q", strings.HasSuffix(dialWire(t, s.Addr, nil).readLine(), ".d.q\n"))
	const hour = 3600_000
	x := func(number uint64, keys ...string) string {
		return "X" + request2{lease: hour, number: number, limit: 1, keys: keys, note: "a note"}.frame()[1:]
	}
	later := func(token uint64, delay int) string { return "D" + u64(token) + u32(delay) + "b\n" }
	c := connect2(t, s.Addr, "")
	c.readFrame = func(w *wire) string {
		frame := readFrame2(w)
		if !strings.HasPrefix(frame, "H") {
			return frame
		}
		// The two times at the end of the header vary, and so does the holder's port.
		header, text := frame[:1+refusalHeaderBytes], frame[1+refusalHeaderBytes:]
		return header[:len(header)-8-4] + strings.Replace(text, w.LocalAddr().String(), "ADDRESS", 1)
	}
	f.addTranscript(c, []step{
		{"acquire", x(1, "b"), 1},
		{"a refusal names the holder", x(2, "b"), 1},
		{"a refusal names the key of a set", x(3, "a", "b"), 1},
		{"release later with another token", later(1, hour), 1},
		{"release later", later(nthToken(1), hour), 1},
		{"a refusal says that the holder is done", x(4, "b"), 1},
		{"renew a holder that is done", renewMillis2(nthToken(1), hour, "b"), 1},
		{"release a holder that is done", release2(nthToken(1), "b") + x(5, "b"), 2},
		{"release later by 0", later(nthToken(2), 0) + x(6, "b"), 2},
	})
}

// observeRules4Calls notes call IDs, releasing later and refusals, over HTTP and with ticket.
func observeRules4Calls(t *testing.T, v version, f *facts) {
	s := v.serveRules3(t)
	first, second := callID(storeParts[0]), callID(storeParts[1])
	for _, route := range []string{
		"POST /acquire?key=a&lease=1h&note=first&call_id=" + first,
		"POST /acquire?key=a&note=second&call_id=" + second + "&abandoned=" + first,
		"POST /acquire?key=a&call_id=short", "POST /acquire?key=a&call_id=" + first + "&abandoned=" + first,
		fmt.Sprint("POST /release?key=a&after=1h&token=", nthToken(1)), "POST /release?key=a&after=1h&token=1",
		fmt.Sprint("POST /renew?key=a&token=", nthToken(1)), "POST /acquire?key=a",
	} {
		f.addCall(route, request(t, s.HTTP, route))
	}
	for _, route := range []string{"GET /locks?key=a", "GET /locks/story?key=a&since=1h", "GET /locks/story?since=never", "GET /members"} {
		f.addResponse(route, request(t, s.HTTP, route))
	}
	for _, line := range []string{
		"acquire a -n --json", "acquire b --lease 1h", fmt.Sprint("release b --after 1h --json ", nthToken(2)), "waiters a --json",
		"run c --at-least 1h --no-linger -- true", "run c -n -- true", "history a --since 1h --json",
	} {
		f.addResult("ticket "+line, run(t, v.ticket(t, s, strings.Fields(line)...)))
	}
}

// observeMembership notes the commands and routes that show and change the members.
func observeMembership(t *testing.T, v version, f *facts) {
	for _, command := range []string{"list", "remove", "set", "lead"} {
		addFlags(f, "ticket member "+command, v.help(t, "ticket", "member", command))
	}
	d := newJoinedCluster(t, v, v, v)
	for _, line := range []string{"member lead 1 --json", "member list --json", "member ls", "member lead 9", "member set 9 127.0.0.1"} {
		f.addResult("ticket "+line, run(t, v.ticket(t, d.leader().Server, strings.Fields(line)...)))
	}
	for _, route := range []string{"GET /members", "POST /members/lead?node=1", "POST /members/lead", "POST /members/set?node=2", "POST /members/remove?node=9"} {
		f.addResponse(route, request(t, d.leader().HTTP, route, adminHeader))
	}
	f.addResult("ticket member remove 2 3 --json", run(t, v.ticket(t, d.leader().Server, "member", "remove", "2", "3", "--json")))
	removed := d.nodes[1]
	require.Eventually(t, "a removed member to exit", func() bool { return !removed.Running() })
	f.add("ticketd serve, when it is removed", fmt.Sprint("exit status ", removed.ExitCode()))

	d.nodes[0].stop(syscall.SIGTERM)
	for _, line := range []string{"recover --grant-after 1s --dry-run", "recover --grant-after 1s --force", "recover"} {
		cmd := exec.Command(v.program(t, "ticketd"), append(strings.Fields(line), "--data-dir", d.nodes[0].dir)...)
		f.add("ticketd "+line+", on the only voter", run(t, cmd).end)
	}
}

// observeCerts notes the files of the secrets directories, which scripts copy by name.
func observeCerts(t *testing.T, v version, f *facts) {
	dir := t.TempDir()
	for _, line := range []string{"certs a.example --name locks.example", "certs b.example,192.0.2.4", "certs --renew", "certs --days 0"} {
		cmd := exec.Command(v.program(t, "ticketd"), strings.Fields(line)...)
		cmd.Dir = dir
		f.add("ticketd "+line, run(t, cmd).end)
	}
	require.NoError(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			f.add(path, "written")
		}
		return err
	}))
}
