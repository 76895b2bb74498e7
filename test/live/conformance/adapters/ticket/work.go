package main

import (
	"context"
	"encoding/json"
	"log"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"ticketing/test/live/conformance/internal/adapter"
)

// work is the command of `ticket run`. For a command, a lock is valid until SIGTERM arrives.
// In keysAndNames, each key is followed by its name.
func work(number string, keysAndNames []string) {
	tell := func(event string, more adapter.Fields) {
		more["call"] = json.Number(number)
		adapter.Emit(event, more)
	}
	interrupted, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	defer context.AfterFunc(interrupted, func() { tell("interrupted", adapter.Fields{}) })()

	names := namesByKey{}
	for pair := range slices.Chunk(keysAndNames, 2) {
		names[pair[0]] = pair[1]
	}
	keys := names.keys()
	if granted, isPool := os.LookupEnv("TICKET_KEYS"); isPool {
		keys = strings.Split(granted, " ")
	}
	started := adapter.Fields{"token": os.Getenv("TICKET_TOKEN"), "keys": keys, "names": names.of(keys)}
	if place, err := strconv.Atoi(os.Getenv("TICKET_PLACE")); err == nil {
		started["place"] = place
	}
	tell("working", started)
	for {
		switch order, ok := adapter.NextCommand(); {
		case order.Do == "finish" && order.Fail:
			os.Exit(exitWorkFailed)
		case order.Do == "finish":
			return
		case !ok: // the adapter has gone, and ticket must die with it before it sees us exit
			<-interrupted.Done()
			return
		case order.Do == "check":
			tell("checked", adapter.Fields{"valid": interrupted.Err() == nil})
		case order.Do == "block":
			adapter.Block(order)
			tell("unblocked", adapter.Fields{})
		default:
			log.Fatalf("unknown command %q", order.Do)
		}
	}
}
