package client_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"ticketing/client"
)

// campaign calls lead whenever this process becomes the leader, until ctx is done.
// The context of lead is cancelled when leadership is lost. Its writes should
// carry the token, so that an old leader cannot overwrite a new one's.
func campaign(ctx context.Context, c *client.Client, lead func(ctx context.Context, token uint64) error) error {
	for {
		lock, err := c.Acquire(ctx, "leader", client.WithLease(5*time.Second))
		if err != nil {
			return err // ctx is done, or the servers reject this client
		}
		err = lock.Hold(ctx, func(ctx context.Context) error { return lead(ctx, lock.Token()) })
		if lost := lock.Release(context.WithoutCancel(ctx)); err == nil && lost == nil {
			return nil // lead has finished its work
		}
	}
}

// Elect one leader among several processes. When it exits or is cut off, the
// process that has waited longest takes over.
func Example_leaderElection() {
	ctx := context.Background()
	c, err := client.Dial(ctx, servers())
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	leads := make(chan string)
	run := func(name string, ended chan<- error) {
		ended <- campaign(ctx, c, func(ctx context.Context, token uint64) error {
			leads <- name // a real leader works here until ctx is done
			return nil
		})
	}
	first, second := make(chan error, 1), make(chan error, 1)
	go run("first", first)
	fmt.Println(<-leads, "was the leader; error:", <-first)
	go run("second", second)
	fmt.Println(<-leads, "was the leader; error:", <-second)
	// Output:
	// first was the leader; error: <nil>
	// second was the leader; error: <nil>
}
