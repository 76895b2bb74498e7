package jepsen

import (
	"regexp"
	"strings"
)

var (
	startLine    = regexp.MustCompile(`msg="?(starting|ready)`)
	panicLine    = regexp.MustCompile(`(?m)^(panic|fatal error|SIG[A-Z]+): `)
	refusedStore = regexp.MustCompile(`corrupt`)
	staleStore   = regexp.MustCompile(`rejected by peer.*stale copy`)
	metMember    = regexp.MustCompile(`connected to cluster member|rejected by peer`)
)

// lastProcess is what a node has logged since its last start.
func lastProcess(log string) string {
	if starts := startLine.FindAllStringIndex(log, -1); starts != nil {
		return log[starts[len(starts)-1][0]:]
	}
	return log
}

// sinceLastStart is lastProcess with what a running node has logged before "ready".
func sinceLastStart(log string) string {
	return log[max(0, strings.LastIndex(log, `msg="starting`)):]
}

// panicIn returns the first lines of the panic that ended a node's last process, or nil.
func panicIn(log string) []string {
	log = lastProcess(log)
	at := panicLine.FindStringIndex(log)
	if at == nil {
		return nil
	}
	lines := splitLines(log[at[0]:])
	return lines[:min(len(lines), panicLines)]
}

// lastWords returns a node's panic or else its last lines, and the one that says most.
func lastWords(log string) (lines []string, summary string) {
	if lines = panicIn(log); lines != nil {
		return lines, lines[0]
	}
	lines = splitLines(log)
	return lines[max(0, len(lines)-exitLines):], lines[len(lines)-1]
}

func splitLines(text string) []string { return strings.Split(strings.TrimSpace(text), "\n") }
