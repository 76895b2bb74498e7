package main

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"ticketing/client"
	"ticketing/cmd/ticket/internal/exit"
	"ticketing/internal/caller"
)

// leaderAllowance is how much longer than its wait a command may take to find a leader and
// get its answer.
const leaderAllowance = 6 * time.Second

// clientOptions passes on the flags. The client reads the files, and again for each connection.
func (g *globals) clientOptions(log clientLog) []client.Option {
	options := []client.Option{client.WithSecretFile(g.AuthTokenFile), client.WithLogger(slog.New(log))}
	if g.TLS {
		options = append(options, client.WithCAFile(g.TLSCA))
	}
	return options
}

// dial connects as the flags say, and keeps trying until ctx is done.
func (g *globals) dial(ctx context.Context, log clientLog) (*client.Client, error) {
	addrs, err := g.lockAddrs()
	if err != nil {
		return nil, err
	}
	c, err := client.Dial(ctx, addrs, g.clientOptions(log)...)
	if errors.Is(err, client.ErrArgument) {
		return nil, exit.Error{Code: exit.Usage, Err: err}
	}
	return c, err
}

// dialOnce gives up early if no server is there. A slow one gets the usual time.
func (g *globals) dialOnce(ctx context.Context, log clientLog) (*client.Client, error) {
	addrs, err := g.lockAddrs()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		if err := realNetwork.probe(ctx, addrs); err != nil {
			cancel(err)
		}
	}()
	c, err := g.dial(ctx, log)
	if errors.Is(err, context.Canceled) {
		err = context.Cause(ctx)
	}
	return c, err
}

// request connects for a renewal or a release, and calls send with the rest of leaderAllowance.
func (g *globals) request(send func(context.Context, *client.Client) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), leaderAllowance)
	defer cancel()
	c, err := g.dial(caller.AsHolder(ctx), clientLog{out: g.out})
	if err != nil {
		return err
	}
	defer c.Close()
	return send(ctx, c)
}
