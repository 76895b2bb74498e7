//go:build compat

package compat

import (
	"strings"
	"testing"
)

// observeInspectRequests notes the answers to the frame I.
func observeInspectRequests(t *testing.T, v version, f *facts) {
	const (
		timesStart = 1 + 8 + 1 + 4 // after the opcode, the request's number, the state and the number of holders
		timesEnd   = 1 + refusalHeaderBytes
		waiters    = 4
	)
	s := v.serveRules3(t)
	c := connect2(t, s.Addr, "")
	c.exchange(acquire2(0, 3600, 1, "held")+acquire2(3600, 3600, 2, "held"), 1)
	c.readFrame = func(w *wire) string {
		header, text := w.read(timesEnd+waiters), w.readLine()
		// The two times vary, and so does the holder's port.
		return header[:timesStart] + header[timesEnd:] + strings.Replace(text, w.LocalAddr().String(), "ADDRESS", 1)
	}
	f.addTranscript(c, []step{
		{"inspect a free key", "I" + u64(7) + "free\n", 1},
		{"inspect a key with a holder and a waiter", "I" + u64(8) + "held\n", 1},
	})
}

// observeNamesAndUsage notes the keys of lock names, who uses what, and the release of many locks.
func observeNamesAndUsage(t *testing.T, v version, f *facts) {
	s := v.serveRules3(t)
	for _, name := range []string{"plain", "monthly report", "50%", "größe", strings.Repeat("long ", 30)} {
		f.add("ticket key '"+name+"'", strings.TrimSpace(string(run(t, v.ticket(t, s, "key", name)).stdout)))
	}
	for _, route := range []string{"POST /acquire?name=job+1&lease=1h", "POST /acquire?name=job+1", "POST /acquire?key=other&lease=1h"} {
		f.addCall(route, request(t, s.HTTP, route))
	}
	for _, route := range []string{
		"GET /usage", "GET /locks/bulk-release?prefix=job", "GET /locks/bulk-release", "POST /locks/bulk-release?prefix=job",
	} {
		f.addResponse(route, request(t, s.HTTP, route, adminHeader))
	}
	for _, line := range []string{"force-release --prefix other", "force-release --prefix other --yes --json"} {
		f.addResult("ticket "+line, run(t, v.ticket(t, s, strings.Fields(line)...)))
	}
}
