package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/redis/rueidis"

	"ticketing/benchmarks/clients/go/load"
)

// batchSenders is how many batches may be on their way, so that the program fills one while Redis syncs another.
const batchSenders = 4

// call is the command of a goroutine, which waits for the outcome.
type call struct {
	command []string
	reply   any
	done    chan error
}

// replicatedRueidisPairs counts a command as done when one replica has it. WAIT blocks its connection, so one after
// each command would leave nothing to pipeline. All commands that are waiting therefore share one.
func replicatedRueidisPairs(r load.Run) (load.Figures, error) {
	options := rueidis.ClientOption{InitAddress: r.Addrs[:1], DisableCache: true}
	if r.CAFile != "" {
		options.TLSConfig = trusting(r.CAFile)
	}
	client, err := rueidis.NewClient(options)
	if err != nil {
		return load.Figures{}, err
	}
	defer client.Close()

	waiting := make(chan *call, r.Goroutines)
	defer close(waiting)
	for range batchSenders {
		go sendBatches(client, waiting)
	}
	calls := make([]call, r.Goroutines)
	for i := range calls {
		calls[i].done = make(chan error, 1)
	}
	return commandPairs(r, func(_ context.Context, goroutine int, command ...string) (any, error) {
		c := &calls[goroutine]
		c.command = command
		waiting <- c
		err := <-c.done
		return c.reply, err
	})
}

// sendBatches has a connection of its own, and returns when waiting is closed.
func sendBatches(client rueidis.Client, waiting <-chan *call) {
	conn, release := client.Dedicate()
	defer release()
	var batch []*call
	for first := range waiting {
		batch = appendWaiting(append(batch[:0], first), waiting)
		sendBatch(conn, batch)
	}
}

func appendWaiting(batch []*call, waiting <-chan *call) []*call {
	for {
		select {
		case c := <-waiting: // it is not closed while a call is open
			batch = append(batch, c)
		default:
			return batch
		}
	}
}

func sendBatch(conn rueidis.DedicatedClient, batch []*call) {
	commands := make(rueidis.Commands, 0, len(batch)+1)
	for _, c := range batch {
		commands = append(commands, conn.B().Arbitrary(c.command[0]).Args(c.command[1:]...).Build())
	}
	commands = append(commands, conn.B().Wait().Numreplicas(1).Timeout(replicaTimeoutMillis).Build())
	results := conn.DoMulti(context.Background(), commands...)
	replicas, waitErr := results[len(batch)].AsInt64()
	if waitErr == nil && replicas == 0 {
		waitErr = fmt.Errorf("no replica has confirmed a batch within %d ms", replicaTimeoutMillis)
	}
	for i, c := range batch {
		var err error
		c.reply, err = results[i].ToAny()
		c.done <- errors.Join(waitErr, err)
	}
}
