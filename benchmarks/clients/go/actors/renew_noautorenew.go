//go:build noautorenew

package main

import (
	"context"
	"time"

	"ticketing/client"
)

// acquireRenewed is for the client of release 1.2.0, which needs a goroutine for each lock that it renews.
func acquireRenewed(c *client.Client, key string, lease time.Duration) (*client.Lock, error) {
	lock, err := c.Acquire(context.Background(), key, client.WithLease(lease))
	if err != nil {
		return nil, err
	}
	// The lock's Err shows a loss.
	go lock.Hold(context.Background(), func(ctx context.Context) error {
		<-ctx.Done()
		return nil
	})
	return lock, nil
}
