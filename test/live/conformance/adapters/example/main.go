// Command example is the adapter for the programs in docs/examples. Its arguments are the
// command that runs one of them, and each call is one such process.
// ../../README.md describes the commands and events.
package main

import (
	"os"

	"ticketing/test/live/conformance/internal/adapter"
)

const (
	leftOut      = "an example leaves this feature out"
	oneProgram   = "an example is one program, and no library with other calls"
	betweenSteps = "an example acts only between the steps of its work"
	plainRetries = "an example repeats a request after a fixed time, and does nothing in the background"
	lookups      = "an example leaves name lookups to its HTTP library"
)

var cannot = map[string]string{
	"lock_protocol":       "an example uses HTTP",
	"long_life":           "each call is a new process",
	"hold_many":           "an example holds one lock",
	"both_errors":         "an example ends at its first error",
	"block_log":           "an example has no log",
	"Follows rotation":    "an example reads its secret only once",
	"Kept if it can be":   plainRetries,
	"Silence is noticed":  plainRetries,
	"Released in the end": plainRetries,
	"No stampede":         plainRetries,
	"Idle is free":        "an example has no connection between its requests",
	"Any name":            "an example passes key=, and not name=",
	"A handle":            oneProgram,
	"By token":            oneProgram,
	"Follows a key":       oneProgram,
	"Who holds it":        oneProgram,
	"Not behind itself":   "an example holds one lock",
	"Time to stop":        betweenSteps,
	"Fails fast":          leftOut,
	"Named by default":    leftOut,
	"Observable":          oneProgram,
	"default_log":         "an example has no log",
	"block":               betweenSteps,
	"interrupt":           betweenSteps,
	"check_after_pause":   betweenSteps,
	"cancel":              leftOut,
	"release_later":       leftOut,
	"at_least":            leftOut,
	"note":                leftOut,
	"limit":               leftOut,
	"shared":              leftOut,
	"key_sets":            leftOut,
	"pools":               leftOut,
	"holder_ids":          leftOut,
	"tls":                 "an example takes its CA only from a secrets folder, which test/live/procedures tests",

	"Finds the cluster/one name with a silent address":                    lookups,
	"Finds the cluster/a slow lookup delays a call":                       lookups,
	"Finds the cluster/a slow lookup costs no lock":                       lookups,
	"Finds the cluster/the last addresses are kept when the name is gone": lookups,
}

func main() {
	adapter.Emit("ready", adapter.Fields{"version": adapter.Version, "cannot": cannot})
	calls := map[int]*call{}
	for {
		line, ok := adapter.NextCommand()
		if !ok {
			return
		}
		if line.Do == "call" {
			calls[line.Call] = startCall(os.Args[1:], line)
		} else {
			calls[line.Call].orders <- line
		}
	}
}
