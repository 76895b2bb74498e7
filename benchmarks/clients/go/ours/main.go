// Command ours makes the runs of the Go client's benchmark with this project's client. It is also
// built against the client of the last release, so it may use only what that has.
package main

import (
	"context"

	"ticketing/benchmarks/clients/go/load"
	"ticketing/client"
)

func main() {
	load.Main(map[string]func(load.Run) (load.Figures, error){"pairs": repeat(tryAndRelease), "do": repeat(do)})
}

// repeat returns the workload in which each goroutine calls pair again and again.
func repeat(pair func(context.Context, *client.Client, string, func()) error) func(load.Run) (load.Figures, error) {
	return func(r load.Run) (load.Figures, error) {
		var options []client.Option
		if r.CAFile != "" {
			options = []client.Option{client.WithCAFile(r.CAFile), client.WithSecretFile(r.SecretFile)}
		}
		clients := make([]*client.Client, r.Clients)
		for i := range clients {
			c, err := client.Dial(context.Background(), r.Addrs, options...)
			if err != nil {
				return load.Figures{}, err
			}
			defer c.Close()
			clients[i] = c
		}
		return r.Pairs(func(ctx context.Context, goroutine int, key string, granted func()) error {
			return pair(ctx, clients[goroutine%len(clients)], key, granted)
		})
	}
}

// tryAndRelease tries once, as redislock does.
func tryAndRelease(ctx context.Context, c *client.Client, key string, granted func()) error {
	lock, err := c.TryAcquire(ctx, key)
	if err != nil {
		return err
	}
	granted()
	return lock.Release(ctx)
}

// do makes a pair with the one call that applications use, which also sets up renewal.
func do(ctx context.Context, c *client.Client, key string, granted func()) error {
	return c.Do(ctx, key, func(context.Context, *client.Lock) error {
		granted()
		return nil
	})
}
