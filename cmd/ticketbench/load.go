package main

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/alecthomas/kong"

	"ticketing/benchmarks"
)

// loadCommand is ticketbench without a command name.
type loadCommand struct {
	Target         string        `enum:"ticketd,redis,etcd,echo" default:"ticketd" placeholder:"ticketd|redis|etcd|echo" help:"Kind of server at --addr (default ${default}). Redis: SET NX PX, then DELEX IFEQ, or a script where that is missing. Etcd: a transaction that creates the key with a lease, then a delete. Echo: a server that echoes its input."`
	Addr           []string      `placeholder:"HOST:PORT" help:"Address of the server, or of cluster nodes; the leader is found automatically (default 127.0.0.1:5225, or those in --secrets-dir)."`
	Wire           int           `default:"2" placeholder:"2|3" help:"Protocol version to use with ticketd; wire 3 needs its own port and a standalone server (default ${default})."`
	Set            int           `default:"0" placeholder:"N" help:"Acquire and release N keys atomically in each pair; requires --wire 3 (default: one key)."`
	Conns          int           `default:"64" placeholder:"N" help:"Number of connections (default ${default})."`
	Pipeline       int           `default:"1" placeholder:"N" help:"Pairs in flight on each connection (default ${default})."`
	Keys           string        `default:"unique" placeholder:"unique|N" help:"Use a unique key for each pair, or contend for N keys: ticketd queues the acquires, other servers are retried at once (default ${default})."`
	For            time.Duration `default:"5s" placeholder:"DURATION" help:"Duration of the run (default ${default})."`
	Rate           float64       `default:"0" placeholder:"N" help:"Start N evenly spaced pairs per second (open loop) and measure latency from the scheduled start (default: closed loop)."`
	TimeoutPercent int           `name:"vain" default:"0" placeholder:"PERCENT" help:"Percentage of acquires that target keys already held by a previous '--hold 1000' run, and so time out (default 0)."`
	TimeoutWait    time.Duration `name:"vain-wait" default:"0s" placeholder:"DURATION" help:"How long those acquires wait, in whole seconds; ticketd only (default 0s)."`
	Hold           int           `default:"0" placeholder:"N" help:"Instead of running pairs, acquire N keys and exit; they stay held for --lease (default: none)."`
	Extended       bool          `help:"With --hold, acquire with Q frames, as the clients of ticketd do."`
	Notes          bool          `help:"Like --extended, and give each lock a note of its own, as long as its key."`

	KeyLength int           `default:"22" placeholder:"BYTES" help:"Length of each key, from 22 to 128 (default ${default})."`
	Lease     time.Duration `placeholder:"DURATION" help:"Lease of each lock, in whole seconds (default: 30s, or 18 hours with --hold)."`
	HoldTime  time.Duration `placeholder:"DURATION" help:"Time between a grant and its release; it does not count as latency (default 0s)."`
	WarmUp    time.Duration `placeholder:"DURATION" help:"Run the load for this long before measuring (default 0s)."`
	Threads   int           `placeholder:"N" help:"Threads that generate load (default: half the processors)."`

	Security security         `embed:""`
	Files    intervalFiles    `embed:""`
	Format   format           `embed:""`
	Version  kong.VersionFlag `env:"-" help:"Print the version."`
}

func (f *loadCommand) run(stdout io.Writer) error {
	cfg, err := f.config()
	if err != nil {
		return usageError{err}
	}
	ctx, stop := untilSignal()
	defer stop()
	return f.Files.with(stdout, func(write intervalWriter) error {
		cfg.OnInterval = write
		result, err := benchmarks.Run(ctx, cfg)
		if err != nil {
			return err
		}
		return f.Format.print(stdout, result)
	})
}

func (f *loadCommand) config() (benchmarks.Config, error) {
	if f.Security.SecretsDir != "" && f.Target != "ticketd" {
		return benchmarks.Config{}, errors.New("--secrets-dir requires --target ticketd")
	}
	access, err := f.Security.access(f.Addr)
	if err != nil {
		return benchmarks.Config{}, err
	}
	cfg := benchmarks.Config{
		Target: f.Target, Addrs: access.addrs, Secret: access.secret, TLS: access.tls,
		Wire: f.Wire, Set: f.Set, Conns: f.Conns, Pipeline: f.Pipeline, For: f.For, Hold: f.Hold,
		Extended: f.Extended, Notes: f.Notes, Rate: f.Rate, TimeoutPercent: f.TimeoutPercent, TimeoutWait: f.TimeoutWait,
		KeyLength: f.KeyLength, Lease: f.Lease, HoldTime: f.HoldTime, WarmUp: f.WarmUp, Threads: f.Threads,
	}
	if f.Keys != "unique" {
		n, err := strconv.ParseUint(f.Keys, 10, 31)
		if err != nil || n == 0 {
			return cfg, fmt.Errorf("--keys must be \"unique\" or a positive number, not %q", f.Keys)
		}
		cfg.Keys = int(n)
	}
	return cfg, cfg.Check()
}
