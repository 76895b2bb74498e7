package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"time"

	"ticketing/client"
	"ticketing/internal/credentials"
)

// dialPatience is how long to try to connect, in addition to --wait.
const dialPatience = 6 * time.Second

// dial connects as the flags say, for requests about keys.
func (g *globals) dial(ctx context.Context, keys keyList, wait time.Duration) (*client.Client, error) {
	addrs, err := g.lockAddrs()
	if err != nil {
		return nil, err
	}
	secrets, err := g.clientSecret()
	if err != nil {
		return nil, err
	}
	var options []client.Option
	if g.TLS {
		config, err := g.tlsConfig()
		if err != nil {
			return nil, err
		}
		options = append(options, client.WithTLS(config))
	}
	ctx, cancel := context.WithTimeout(ctx, wait+dialPatience)
	defer cancel()
	for ; ; secrets = secrets[1:] {
		c, err := client.Dial(ctx, addrs, append(options, client.WithSecret(secrets[0]))...)
		if len(secrets) == 1 || err != nil && !errors.Is(err, client.ErrAuth) {
			return c, err
		}
		if err == nil {
			if !secretRejected(ctx, c, keys.first()) {
				return c, nil
			}
			c.Close()
		}
	}
}

// secretRejected tests the secret, which the handshake does not confirm, by releasing
// a token that nobody holds. With another key than the user's, the server might log a
// missing right.
func secretRejected(ctx context.Context, c *client.Client, key string) bool {
	ctx, cancel := context.WithTimeout(ctx, dialPatience)
	defer cancel()
	return errors.Is(c.Release(ctx, key, math.MaxUint64), client.ErrAuth)
}

// dialOnce gives up early if no server is there. A slow one gets the usual time.
func (g *globals) dialOnce(ctx context.Context, keys keyList) (*client.Client, error) {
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
	c, err := g.dial(ctx, keys, 0)
	if errors.Is(err, context.Canceled) {
		err = context.Cause(ctx)
	}
	return c, err
}

func (g *globals) tlsConfig() (*tls.Config, error) {
	authorities, err := credentials.Authorities(g.TLSCA)
	if err != nil {
		return nil, exitError{exitUsage, fmt.Errorf("--tls-ca: %w", err)}
	}
	return &tls.Config{RootCAs: authorities}, nil
}

// clientSecret reads --auth-token-file only once, since it may be a pipe.
func (g *globals) clientSecret() (spellings [][]byte, err error) {
	if g.secret == nil {
		g.secret, err = g.readSecret("--auth-token-file", g.AuthTokenFile)
	}
	return g.secret, err
}

// readSecret returns the spellings of a secret, to be tried in order.
func (g *globals) readSecret(flag, path string) ([][]byte, error) {
	spellings, err := credentials.ClientSecret(path, func(warning string) { g.out.warnf("%s: %s", flag, warning) })
	if err != nil {
		return nil, exitError{exitUsage, fmt.Errorf("%s: %w", flag, err)}
	}
	return spellings, nil
}
