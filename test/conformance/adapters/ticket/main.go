// Command ticket is the adapter through which the conformance suite drives `ticket run`.
// Its argument is the path of ticket. Each call is one `ticket run`, whose command is this
// program again (work.go). ../../README.md describes the commands and events.
package main

import (
	"encoding/json"
	"io"
	"log"
	"os"
	"runtime"
	"sync"
)

type command struct {
	Do        string   `json:"do"`
	Call      int      `json:"call"`
	Keys      []string `json:"keys"`
	WaitMS    *int64   `json:"wait_ms"`
	LeaseMS   int64    `json:"lease_ms"`
	Note      string   `json:"note"`
	Limit     int      `json:"limit"`
	Shared    bool     `json:"shared"`
	AtLeastMS int64    `json:"at_least_ms"`
	MS        int64    `json:"ms"`
	Compute   bool     `json:"compute"`
	Fail      bool     `json:"fail"`
}

type fields map[string]any

var cannot = map[string]string{
	"check_after_pause": "a command does not ask whether its lock is valid: it is stopped by signals",
	"hold_many":         "one ticket run holds one lock, with one timer",
	"long_life":         "each call is a new process",
	"release_later":     "a command cannot end its lock before it exits; scripts have ticket release --after",
	"refuse_at_least":   "with an older server, ticket run waits instead",
}

var output sync.Mutex

// emit writes an event in one piece, so that those of several processes do not get mixed.
func emit(event string, more fields) {
	more["event"] = event
	output.Lock()
	defer output.Unlock()
	must(json.NewEncoder(os.Stdout).Encode(more))
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// nextCommand reports false at the end of the input.
func nextCommand(input *json.Decoder) (line command, ok bool) {
	err := input.Decode(&line)
	if err != io.EOF {
		must(err)
	}
	return line, err == nil
}

func main() {
	if os.Args[1] == "work" {
		work(os.Args[2])
		return
	}
	runtime.LockOSThread() // each ticket is killed when the thread that started it ends
	emit("ready", fields{"cannot": cannot})
	calls := map[int]*call{}
	for input := json.NewDecoder(os.Stdin); ; {
		line, ok := nextCommand(input)
		switch {
		case !ok:
			return
		case line.Do == "call":
			calls[line.Call] = startCall(os.Args[1], line)
		case line.Do == "block_log":
			for _, c := range calls {
				c.stderr.block()
			}
			emit("log_blocked", fields{})
		default:
			calls[line.Call].tell(line)
		}
	}
}
