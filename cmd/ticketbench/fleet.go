package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"syscall"
	"time"

	"ticketing/benchmarks/fleet"
	"ticketing/client"
)

// descriptorsPerClient allows for a connection to each of three members while the leader changes.
const descriptorsPerClient = 3

type fleetCommand struct {
	Addr       []string      `placeholder:"HOST:PORT" help:"Addresses of the servers, as your clients have them (default 127.0.0.1:5225, or those in --secrets-dir)."`
	Clients    int           `default:"1000" placeholder:"N" help:"Number of clients, each with its own connections and one renewed lock (default ${default})."`
	ConnectFor time.Duration `placeholder:"DURATION" help:"Start only as many of the clients as connect in this time (default: all)."`
	Lease      time.Duration `env:"-" default:"30s" placeholder:"DURATION" help:"Lease of each lock (default ${default})."`
	For        time.Duration `env:"-" placeholder:"DURATION" help:"How long to hold the locks once all clients have them (default: until Ctrl-C)."`

	Security security `embed:""`
	Format   format   `embed:""`
}

func (f *fleetCommand) run(stdout, _ io.Writer) error {
	cfg, err := f.config()
	if err != nil {
		return usageError{err}
	}
	ctx, stop := untilSignal()
	defer stop()
	clients, err := fleet.Start(ctx, cfg)
	if errors.Is(err, client.ErrArgument) {
		return usageError{err}
	} else if err != nil {
		return err
	}
	err = f.watch(ctx, clients, stdout)
	return errors.Join(err, clients.Close())
}

func (f *fleetCommand) config() (fleet.Config, error) {
	switch {
	case f.Clients < 1:
		return fleet.Config{}, errors.New("--clients must be at least 1")
	case f.For < 0 || f.ConnectFor < 0:
		return fleet.Config{}, errors.New("--for and --connect-for must not be negative")
	}
	// A fleet that runs out of descriptors loses locks, and would blame the servers.
	var files syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) == nil && uint64(f.Clients) > files.Cur/descriptorsPerClient {
		return fleet.Config{}, fmt.Errorf("--clients %d: the open-file limit allows %d, with %d descriptors each: raise it (ulimit -n), or run several fleets",
			f.Clients, files.Cur/descriptorsPerClient, descriptorsPerClient)
	}
	access, err := f.Security.access(f.Addr)
	if err != nil {
		return fleet.Config{}, err
	}
	options := []client.Option{client.WithSecret(access.secret)}
	if access.tls != nil {
		options = append(options, client.WithTLS(access.tls))
	}
	return fleet.Config{Addrs: access.addrs, Options: options, Clients: f.Clients, ConnectFor: f.ConnectFor, Lease: f.Lease}, nil
}

// watch prints each disturbance until the run ends.
func (f *fleetCommand) watch(ctx context.Context, clients *fleet.Fleet, stdout io.Writer) error {
	if f.For > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, f.For)
		defer cancel()
	}
	err := f.Format.print(stdout, clients.Started)
	var disturbances []fleet.Disturbance
	for err == nil && ctx.Err() == nil {
		if d, happened := clients.Next(ctx); happened {
			disturbances = append(disturbances, d)
			err = f.Format.print(stdout, d)
		}
	}
	return errors.Join(judgeRehearsal(disturbances), err)
}

// judgeRehearsal fails if real work would have failed, or might yet have. Work that is told to stop fails even if its lock survives.
func judgeRehearsal(disturbances []fleet.Disturbance) error {
	var lost, stopped int64
	settled := true
	for _, d := range disturbances {
		lost += d.Lost
		stopped += d.Stopped
		settled = d.AllRenewed
	}
	switch {
	case lost > 0:
		return fmt.Errorf("locks were lost: %d", lost)
	case stopped > 0:
		return fmt.Errorf("holders were told to stop: %d", stopped)
	case !settled:
		return errors.New("the run ended before all clients had renewed their locks")
	}
	return nil
}
