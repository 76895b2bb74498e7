package remote

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"ticketing/client"
	"ticketing/cmd/ticket/internal/exit"
	"ticketing/internal/caller"
)

// LeaderAllowance is how much longer than its wait a command may take to find a leader and
// get its answer.
const LeaderAllowance = 6 * time.Second

// clientOptions passes on the flags. The client reads the files, and again for each connection.
func (g *Globals) clientOptions(log ClientLog) []client.Option {
	options := []client.Option{client.WithSecretFile(g.AuthTokenFile), client.WithLogger(slog.New(log))}
	if g.TLS {
		options = append(options, client.WithCAFile(g.TLSCA))
	}
	return options
}

// Dial connects as the flags say, and keeps trying until ctx is done.
func (g *Globals) Dial(ctx context.Context, log ClientLog, options ...client.Option) (*client.Client, error) {
	addrs, err := g.lockAddrs()
	if err != nil {
		return nil, err
	}
	c, err := client.Dial(ctx, addrs, append(g.clientOptions(log), options...)...)
	if errors.Is(err, client.ErrArgument) {
		return nil, exit.Error{Code: exit.Usage, Err: err}
	}
	return c, err
}

// DialOnce gives up early if no server is there. A slow one gets the usual time.
func (g *Globals) DialOnce(ctx context.Context, log ClientLog, options ...client.Option) (*client.Client, error) {
	addrs, err := g.lockAddrs()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		if err := RealNetwork.probe(ctx, addrs); err != nil {
			cancel(err)
		}
	}()
	c, err := g.Dial(ctx, log, options...)
	if errors.Is(err, context.Canceled) {
		err = context.Cause(ctx)
	}
	return c, err
}

// Request connects for a renewal or a release, and calls send with the rest of LeaderAllowance.
func (g *Globals) Request(send func(context.Context, *client.Client) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), LeaderAllowance)
	defer cancel()
	c, err := g.Dial(ctx, ClientLog{Out: g.Out}, caller.Option[client.Option](caller.Options{IsHolder: true}))
	if err != nil {
		return err
	}
	defer c.Close()
	return send(ctx, c)
}
