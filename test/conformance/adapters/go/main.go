// Command go is the adapter through which the conformance suite drives package client.
// ../../README.md describes its commands and events.
package main

import (
	"context"
	"log"
	"log/slog"
	"os"
	"sync/atomic"

	"ticketing/client"
	"ticketing/test/conformance/internal/adapter"
)

// logEvents is the application's log.
type logEvents struct{ blocked atomic.Bool }

func (l *logEvents) Write(line []byte) (int, error) {
	if l.blocked.Load() {
		select {}
	}
	adapter.Emit("log", adapter.Fields{"message": string(line)})
	return len(line), nil
}

func main() {
	var logs logEvents
	var options []client.Option
	if os.Getenv("CONFORMANCE_DEFAULT_LOG") == "" {
		options = append(options, client.WithLogger(slog.New(slog.NewTextHandler(&logs, &slog.HandlerOptions{Level: slog.LevelWarn}))))
	}
	c, err := client.FromEnvironment(options...)
	if err != nil {
		log.Fatal(err)
	}
	adapter.Emit("ready", adapter.Fields{})

	calls := map[int]*call{}
	for {
		line, ok := adapter.NextCommand()
		if !ok {
			c.Close()
			return
		}
		switch line.Do {
		case "call", "hold_many":
			ctx, cancel := context.WithCancel(context.Background())
			calls[line.Call] = &call{Command: line, client: c, cancel: cancel, orders: make(chan adapter.Command, ordersMax)}
			go calls[line.Call].run(ctx)
		case "cancel":
			calls[line.Call].cancel()
		case "exit":
			return
		case "block_log":
			logs.blocked.Store(true)
			adapter.Emit("log_blocked", adapter.Fields{})
		default:
			calls[line.Call].orders <- line
		}
	}
}
