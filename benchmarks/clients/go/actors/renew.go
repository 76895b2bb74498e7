//go:build !noautorenew

package main

import (
	"context"
	"time"

	"ticketing/client"
)

// acquireRenewed takes a lock that is renewed until the process ends.
func acquireRenewed(c *client.Client, key string, lease time.Duration) (*client.Lock, error) {
	return c.Acquire(context.Background(), key, client.WithLease(lease), client.AutoRenew())
}
