package main

import (
	"context"
	"encoding/json"
	"log"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"
)

// work is the command of `ticket run`. For a command, a lock is valid until SIGTERM arrives.
func work(number string) {
	tell := func(event string, more fields) {
		more["call"] = json.Number(number)
		emit(event, more)
	}
	interrupted, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	defer context.AfterFunc(interrupted, func() { tell("interrupted", fields{}) })()

	started := fields{"token": os.Getenv("TICKET_TOKEN")}
	if place, err := strconv.Atoi(os.Getenv("TICKET_PLACE")); err == nil {
		started["place"] = place
	}
	tell("working", started)
	for input := json.NewDecoder(os.Stdin); ; {
		switch order, ok := nextCommand(input); {
		case order.Do == "finish" && order.Fail:
			os.Exit(exitWorkFailed)
		case order.Do == "finish":
			return
		case !ok: // the adapter has gone, and ticket must die with it before it sees us exit
			<-interrupted.Done()
			return
		case order.Do == "check":
			tell("checked", fields{"valid": interrupted.Err() == nil})
		case order.Do == "block":
			block(time.Duration(order.MS)*time.Millisecond, order.Compute)
			tell("unblocked", fields{})
		default:
			log.Fatalf("unknown command %q", order.Do)
		}
	}
}

func block(d time.Duration, compute bool) {
	if !compute {
		time.Sleep(d)
		return
	}
	for end := time.Now().Add(d); time.Now().Before(end); {
	}
}
