// Command go is the adapter through which the conformance suite drives package client.
// ../../README.md describes its commands and events.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"

	"ticketing/client"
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

var output sync.Mutex

func emit(event string, more fields) {
	more["event"] = event
	output.Lock()
	defer output.Unlock()
	if err := json.NewEncoder(os.Stdout).Encode(more); err != nil {
		log.Fatal(err)
	}
}

// logEvents is the application's log.
type logEvents struct{ blocked atomic.Bool }

func (l *logEvents) Write(line []byte) (int, error) {
	if l.blocked.Load() {
		select {}
	}
	emit("log", fields{"message": string(line)})
	return len(line), nil
}

func main() {
	var logs logEvents
	c, err := client.FromEnvironment(client.WithLogger(slog.New(slog.NewTextHandler(&logs, &slog.HandlerOptions{Level: slog.LevelWarn}))))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	emit("ready", fields{})

	calls := map[int]*call{}
	for input := json.NewDecoder(os.Stdin); ; {
		var line command
		if err := input.Decode(&line); errors.Is(err, io.EOF) {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		switch line.Do {
		case "call", "hold_many":
			ctx, cancel := context.WithCancel(context.Background())
			calls[line.Call] = &call{command: line, client: c, cancel: cancel, orders: make(chan command, ordersMax)}
			go calls[line.Call].run(ctx)
		case "cancel":
			calls[line.Call].cancel()
		case "block_log":
			logs.blocked.Store(true)
			emit("log_blocked", fields{})
		default:
			calls[line.Call].orders <- line
		}
	}
}
