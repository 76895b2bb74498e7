package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"ticketing/test/live/conformance/internal/adapter"
)

// stepInterval is how often the work takes a step, which lets the example renew if that is due.
const stepInterval = 100 * time.Millisecond

// call is one run of an example. Its work is a stream of steps, one for each line of input.
type call struct {
	number  int
	orders  chan adapter.Command
	input   io.WriteCloser
	handled *bufio.Scanner
}

func startCall(program []string, line adapter.Command) *call {
	example := exec.Command(program[0], slices.Concat(program[1:], strings.Split(os.Getenv("TICKET_HTTP"), ","))...)
	example.Env = append(os.Environ(), settings(line)...)
	var complaint strings.Builder
	example.Stderr = &complaint
	input, err := example.StdinPipe()
	adapter.Must(err)
	handled, err := example.StdoutPipe()
	adapter.Must(err)
	adapter.Must(example.Start())
	// The buffer takes the orders that come after the end.
	c := &call{number: line.Call, orders: make(chan adapter.Command, 1000), input: input, handled: bufio.NewScanner(handled)}
	go func() {
		c.work()
		_ = input.Close() // it fails if the example has exited
		err := example.Wait()
		c.emit("ended", describe(err == nil, complaint.String()))
	}()
	return c
}

func settings(line adapter.Command) []string {
	secrets, err := os.ReadFile(os.Getenv("TICKET_AUTH_TOKEN_FILE"))
	adapter.Must(err)
	wait := time.Hour.Seconds()
	if line.WaitMS != nil {
		wait = float64(*line.WaitMS) / 1000
	}
	return []string{
		"TICKET_SECRET=" + strings.Fields(string(secrets))[0], "KEY=" + line.Keys[0],
		fmt.Sprint("WAIT=", wait), fmt.Sprint("LEASE=", float64(line.LeaseMS)/1000),
	}
}

// work returns at "finish", or when the example has refused a step.
func (c *call) work() {
	token, running := c.step("first")
	if running {
		c.emit("working", adapter.Fields{"token": token})
	}
	for running {
		select {
		case <-time.After(stepInterval):
			_, running = c.step("next")
		case order := <-c.orders:
			switch order.Do {
			case "check":
				_, running = c.step("check")
				c.emit("checked", adapter.Fields{"valid": running})
			case "finish":
				if order.Fail {
					c.step("fail") // see prepare
				}
				return
			default:
				log.Fatalf("unknown command %q", order.Do)
			}
		}
	}
}

// step reports whether the example has handled a line, and under which token.
func (c *call) step(line string) (token string, ok bool) {
	fmt.Fprintln(c.input, line)
	if !c.handled.Scan() {
		return "", false
	}
	return strings.CutPrefix(c.handled.Text(), line+" under token ")
}

func (c *call) emit(event string, more adapter.Fields) {
	more["call"] = c.number
	adapter.Emit(event, more)
}

// describe returns the fields of the event "ended", from what the example has printed.
func describe(succeeded bool, complaint string) adapter.Fields {
	var answer struct {
		Error, Note string
		HeldS       float64 `json:"held_s"`
	}
	if _, rest, quotesAnswer := strings.Cut(complaint, ": {"); quotesAnswer {
		adapter.Must(json.NewDecoder(strings.NewReader("{" + rest)).Decode(&answer))
	}
	end, kinds := adapter.Fields{"message": complaint}, []string{"other"}
	says := func(text string) bool { return strings.Contains(complaint, text) }
	switch {
	case succeeded:
		kinds = []string{}
	case says("the work has failed"):
		kinds = []string{"work"}
	case says("lock lost: no answer"):
		kinds, end["cause"] = []string{"lost"}, "no_answer"
	case says("lock lost"):
		kinds, end["cause"] = []string{"lost"}, map[string]string{"not_held": "not_held", "unauthorized": "secret"}[answer.Error]
	case says("not acquired: no answer"):
		kinds = []string{"unavailable"}
	case answer.Error == "unauthorized":
		kinds = []string{"secret"}
	case answer.Error == "held":
		kinds, end["holder"] = []string{"held"}, adapter.Fields{"note": answer.Note, "held_ms": answer.HeldS * 1000}
	}
	end["errors"] = kinds
	return end
}
