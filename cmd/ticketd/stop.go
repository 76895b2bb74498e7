package main

import (
	"cmp"
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"

	"ticketing/internal/logqueue"
)

// Together these stay below the five seconds that a stop may take.
const (
	stopTimeout     = 4700 * time.Millisecond // for draining and closing the store
	lastLineTimeout = 200 * time.Millisecond  // for logging that this timed out
)

// echoWindow is how long repetitions of a stop signal count as that one signal. GNU timeout
// sends it to the server and then to the process group, so that it arrives twice.
const echoWindow = 500 * time.Millisecond

// stopContext returns a context that ends on SIGTERM, SIGINT or a call of stop. From
// then on the process has five seconds to live, whatever it is waiting for.
func stopContext(log *logqueue.Logger) (ctx context.Context, stop func()) {
	return stopContextAfter(log, nil)
}

// stopContextAfter is stopContext, but a signal first runs holdBack, unless that is nil. A second signal ends
// holdBack's context, so it then takes a third to exit at once.
func stopContextAfter(log *logqueue.Logger, holdBack func(context.Context)) (ctx context.Context, stop func()) {
	ctx, stop = context.WithCancel(context.Background())
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT)
	go func() {
		var first os.Signal
		select {
		case <-ctx.Done():
		case first = <-signals:
			if holdBack != nil {
				first = runUntilNextSignal(ctx, holdBack, signals, first)
			}
			log.Info("shutting down: finishing in-flight requests (signal again to exit immediately)", "signal", first.String())
			stop()
		}
		switch sig := awaitSecondSignal(signals, first); {
		case holdBack != nil: // a member in memory has no disk, and no data that would be safe
			log.Warn("exiting before the shutdown is complete", "signal", sig)
		case sig != nil:
			log.Warn("forced exit on second signal; acknowledged data is safe", "signal", sig.String())
		default:
			log.Error("shutdown timed out, probably because the disk is not responding or the store is lost; exiting, which loses no data that the store has")
		}
		time.AfterFunc(lastLineTimeout, func() { os.Exit(exitFailure) })
		exit(log)
	}()
	return ctx, stop
}

// runUntilNextSignal returns the last signal that has come, once f has returned or is told to.
func runUntilNextSignal(ctx context.Context, f func(context.Context), signals <-chan os.Signal, first os.Signal) os.Signal {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		defer cancel()
		f(ctx)
	}()
	return cmp.Or(awaitSignal(signals, first, ctx.Done()), first)
}

// awaitSecondSignal returns the next signal that is not an echo of first, or nil after
// stopTimeout. first is nil if the server stops by itself.
func awaitSecondSignal(signals <-chan os.Signal, first os.Signal) os.Signal {
	return awaitSignal(signals, first, time.After(stopTimeout))
}

func awaitSignal[T any](signals <-chan os.Signal, first os.Signal, timeout <-chan T) os.Signal {
	for began := time.Now(); ; {
		select {
		case sig := <-signals:
			if sig != first || time.Since(began) >= echoWindow {
				return sig
			}
		case <-timeout:
			return nil
		}
	}
}

// exit ends the process with a failure. A plain os.Exit would lose the last lines of the log.
func exit(log *logqueue.Logger) {
	log.Flush()
	os.Exit(exitFailure)
}
