package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/alecthomas/kong"

	"ticketing/internal/logqueue"
	"ticketing/internal/memberlist"
	"ticketing/server"
)

// checkFlags are those of serve. This file has no rules of its own: it takes the steps of serve's start,
// without those that wait, open a port or open the store.
type checkFlags struct {
	Serve serveFlags `embed:""`
}

// Help is printed above the flags.
func (*checkFlags) Help() string {
	return `It takes the flags and environment variables of "ticketd serve", and fails with the same message and exit code. It also fails if the server would wait for one of its addresses. Run it as the server's user, so that it finds the files that the server may not read.

Since it may run beside the server, it cannot tell whether a port is free or the store is damaged.

Examples:

    ticketd check --data-dir ./data --secrets-dir ./a.example --rights-file rights.toml
    /usr/libexec/ticketd-service check

The second, run by root, checks the systemd service: as its user, and with /etc/default/ticketd.`
}

// Run tells whether serve would start.
func (c *checkFlags) Run(out *output, parsed *kong.Context, cfg *server.Config) error {
	f := &c.Serve
	cfg.Log = logqueue.NewLogger(out.stderr, f.LogFormat, f.LogLevel)
	warnOfSettings(parsed, cfg.Log.Logger)
	err := f.configure(cfg)
	if err == nil {
		err = f.checkStart(context.Background(), cfg)
	}
	if err == nil {
		err = server.Check(*cfg)
	}
	switch {
	case errors.As(err, new(server.ConfigError)):
		return usageError{err}
	case errors.As(err, new(lateError)):
		return fmt.Errorf("the server would wait for the network: %w", err)
	case err != nil:
		return err
	}
	_, err = fmt.Fprintln(out.stdout, `OK: "ticketd serve" would accept these settings and files`)
	return err
}

// checkStart checks what depends on the server's own addresses, such as its certificates.
func (f *serveFlags) checkStart(ctx context.Context, cfg *server.Config) error {
	switch {
	case f.isApplicant(cfg):
		own, err := f.findSelf(ctx, realNetwork(cfg.Names))
		if err != nil {
			return err
		}
		cfg.Own = own.Addresses
	case f.Cluster != "":
		return f.checkMember(ctx, cfg)
	}
	return f.checkOwn(ctx, cfg)
}

// checkMember asks the other members for the latest list, because it cannot be read while the store is in use.
// If none answers, it goes by the list that the store was created with.
func (f *serveFlags) checkMember(ctx context.Context, cfg *server.Config) (err error) {
	if cfg.Member, err = memberlist.Read(cfg.FS, f.DataDir, f.Cluster); err != nil {
		return err
	}
	cfg.Listed = cfg.Member.First()
	if err := f.loadOverrides(cfg); err != nil {
		return err
	}
	others := cfg.OtherPeers()
	for _, m := range f.machines { // the members may have moved
		if m.Peer != cfg.Member.Own().Peer {
			others = append(others, m.Peer)
		}
	}
	f.askMembers(ctx, cfg, others)
	return f.checkOwnChoices(ctx, cfg)
}

// checkOwnChoices returns the error of the member's first choice of addresses, unless it could start on any.
func (f *serveFlags) checkOwnChoices(ctx context.Context, cfg *server.Config) (first error) {
	for _, cfg.Own = range f.ownChoices(cfg) {
		err := f.checkOwn(ctx, cfg)
		if err == nil {
			return nil
		}
		first = cmp.Or(first, err)
	}
	return first
}
