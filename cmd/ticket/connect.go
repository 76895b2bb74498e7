package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"time"

	"ticketing/client"
)

// dialPatience is how long to try to connect, in addition to --wait.
const dialPatience = 6 * time.Second

// dial connects as the flags say.
func (g *globals) dial(ctx context.Context, wait time.Duration) (*client.Client, error) {
	addrs, err := g.lockAddrs()
	if err != nil {
		return nil, err
	}
	secret, err := firstLine(g.AuthTokenFile)
	if err != nil {
		return nil, exitError{exitUsage, fmt.Errorf("--auth-token-file: %w", err)}
	}
	options := []client.Option{client.WithSecret(secret)}
	if g.TLS {
		config, err := g.tlsConfig()
		if err != nil {
			return nil, err
		}
		options = append(options, client.WithTLS(config))
	}
	ctx, cancel := context.WithTimeout(ctx, wait+dialPatience)
	defer cancel()
	return client.Dial(ctx, addrs, options...)
}

// dialOnce gives up early if no server is there. A slow one gets the usual time.
func (g *globals) dialOnce(ctx context.Context) (*client.Client, error) {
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
	c, err := g.dial(ctx, 0)
	if errors.Is(err, context.Canceled) {
		err = context.Cause(ctx)
	}
	return c, err
}

func (g *globals) tlsConfig() (*tls.Config, error) {
	authorities, err := pool(g.TLSCA)
	if err != nil {
		return nil, exitError{exitUsage, fmt.Errorf("--tls-ca: %w", err)}
	}
	return &tls.Config{RootCAs: authorities}, nil
}

// pool reads the certificates in file. Without a file it returns nil, which stands
// for the system's.
func pool(file string) (*x509.CertPool, error) {
	if file == "" {
		return nil, nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	authorities := x509.NewCertPool()
	if !authorities.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s contains no PEM certificate", file)
	}
	return authorities, nil
}

// firstLine reads the secret to send. Without a file it returns nil.
func firstLine(file string) ([]byte, error) {
	if file == "" {
		return nil, nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	line, _, _ := bytes.Cut(text, []byte("\n"))
	line = bytes.TrimRight(line, "\r")
	if len(line) == 0 {
		return nil, fmt.Errorf("the first line of %s is empty; it must contain the secret", file)
	}
	return line, nil
}
