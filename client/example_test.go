package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"ticketing/client"
)

// Work under a lock, and stop if the lock is lost.
func Example() {
	ctx := context.Background()
	c, err := client.Dial(ctx, servers()) // such as []string{"127.0.0.1:5225"}
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	lock, err := c.Acquire(ctx, "invoices", client.WithWait(10*time.Second))
	if errors.Is(err, client.ErrTimeout) {
		return // another client holds the lock
	}
	if err != nil {
		log.Fatal(err)
	}
	defer lock.Release(ctx)
	err = lock.Hold(ctx, func(ctx context.Context) error {
		// ctx is cancelled when the lock is lost. Writes should carry lock.Token(); see
		// the example for Token.
		fmt.Println("writing invoices")
		return ctx.Err()
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output: writing invoices
}
