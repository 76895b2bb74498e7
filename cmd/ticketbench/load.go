package main

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/alecthomas/kong"

	"ticketing/benchmarks"
	"ticketing/internal/clientenv"
	"ticketing/internal/credentials"
)

// loadCommand is ticketbench without a command name.
type loadCommand struct {
	Load loadFlags `embed:""`

	Rate     float64          `default:"0" placeholder:"N" help:"Start N evenly spaced pairs per second (open loop) and measure latency from the scheduled start (default: closed loop)."`
	Hold     int              `default:"0" placeholder:"N" help:"Instead of running pairs, acquire N keys and exit; they stay held for --lease (default: none)."`
	Extended bool             `help:"With --hold, acquire with Q frames, as the clients of ticketd do."`
	Notes    bool             `help:"Like --extended, and give each lock a note of its own, as long as its key."`
	Version  kong.VersionFlag `env:"-" help:"Print the version."`
}

// loadFlags are those that a single run and a sweep have in common.
type loadFlags struct {
	Target         string        `enum:"ticketd,redis,etcd,echo" default:"ticketd" placeholder:"ticketd|redis|etcd|echo" help:"Kind of server at --addr (default ${default}). Redis: SET NX PX, then DELEX IFEQ, or a script where that is missing. Etcd: a transaction that creates the key with a lease, then a delete. Echo: a server that echoes its input."`
	Addr           []string      `placeholder:"HOST:PORT" help:"Address of the server, or of cluster nodes; the leader is found automatically (default 127.0.0.1:5225, or those in --secrets-dir)."`
	Wire           int           `default:"2" placeholder:"2|3" help:"Protocol version to use with ticketd; wire 3 needs its own port and a standalone server (default ${default})."`
	Set            int           `default:"0" placeholder:"N" help:"Acquire and release N keys atomically in each pair; requires --wire 3 (default: one key)."`
	Conns          int           `default:"64" placeholder:"N" help:"Number of connections (default ${default})."`
	Pipeline       int           `default:"1" placeholder:"N" help:"Pairs in flight on each connection (default ${default})."`
	Keys           string        `default:"unique" placeholder:"unique|N" help:"Use a unique key for each pair, or contend for N keys: ticketd queues the acquires, other servers are retried at once (default ${default})."`
	For            time.Duration `default:"5s" placeholder:"DURATION" help:"Duration of the run (default ${default})."`
	TimeoutPercent int           `name:"vain" default:"0" placeholder:"PERCENT" help:"Percentage of acquires that target keys already held by a previous '--hold 1000' run, and so time out (default 0)."`
	TimeoutWait    time.Duration `name:"vain-wait" default:"0s" placeholder:"DURATION" help:"How long those acquires wait, in whole seconds; ticketd only (default 0s)."`

	KeyLength int           `default:"22" placeholder:"BYTES" help:"Length of each key, from 22 to 128 (default ${default})."`
	Lease     time.Duration `placeholder:"DURATION" help:"Lease of each lock, in whole seconds (default: 30s, or 18 hours with --hold)."`
	HoldTime  time.Duration `placeholder:"DURATION" help:"Time between a grant and its release; it does not count as latency (default 0s)."`
	WarmUp    time.Duration `placeholder:"DURATION" help:"Run the load for this long before measuring (default 0s)."`
	Threads   int           `placeholder:"N" help:"Threads that generate load (default: half the processors)."`
	RedisWait int           `placeholder:"N" help:"Follow each write to Redis with WAIT, so that a command counts only once N replicas have it (default: none)."`

	Security security `embed:""`
	TLSCert  string   `name:"tls-cert" type:"path" placeholder:"FILE" help:"PEM file with a certificate, for a Redis or etcd that asks its clients for one (default: none)."`
	TLSKey   string   `name:"tls-key" type:"path" placeholder:"FILE" help:"PEM file with the key of --tls-cert (default: none)."`

	Label          string `placeholder:"TEXT" help:"Name of the system in the result, and on the page of report (default: its kind and version)."`
	HTTP           string `name:"http" placeholder:"HOST:PORT" help:"HTTP API of ticketd, which is asked for the version and settings that the result records (default: port 5280 of the leader, if the load goes to 5225)."`
	AdminTokenFile string `type:"path" placeholder:"FILE" help:"File with the admin secret for --http (default: that in --secrets-dir, or else the client secret if the server has a rights file)."`

	Files  intervalFiles `embed:""`
	Format format        `embed:""`
}

func (f *loadCommand) run(stdout, stderr io.Writer) error {
	m, err := f.Load.measurement(stderr)
	if err != nil {
		return usageError{err}
	}
	m.cfg.Rate = f.Rate
	m.cfg.Hold = f.Hold
	m.cfg.Extended = f.Extended
	m.cfg.Notes = f.Notes
	if err := m.cfg.Check(); err != nil {
		return usageError{err}
	}
	ctx, stop := untilSignal()
	defer stop()
	return f.Load.Files.with(stdout, func(files *openFiles) error {
		result, err := m.run(ctx, files)
		if !hasResult(err) {
			return err
		}
		return errors.Join(err, f.Load.Format.print(stdout, result))
	})
}

// measurement leaves it to the caller to complete and check the config.
func (f *loadFlags) measurement(stderr io.Writer) (*measurement, error) {
	if f.Target != "ticketd" && f.Security.SecretsDir != "" {
		return nil, errors.New("--secrets-dir requires --target ticketd")
	}
	if f.Target != "ticketd" && (f.HTTP != "" || f.AdminTokenFile != "") {
		return nil, errors.New("--http and --admin-token-file require --target ticketd")
	}
	access, err := f.Security.access(f.Addr)
	if err != nil {
		return nil, err
	}
	if err := f.checkPassword(access); err != nil {
		return nil, err
	}
	if err := f.addCertificate(access.tls); err != nil {
		return nil, err
	}
	m := &measurement{label: f.Label, stderr: stderr, status: benchmarks.StatusAccess{Addr: f.HTTP}}
	m.status.AdminSecret, err = credentials.ClientSecret(cmp.Or(f.AdminTokenFile, access.adminSecretFile))
	if err != nil && f.AdminTokenFile != "" { // the load itself does not need the one in a directory
		return nil, fmt.Errorf("--admin-token-file: %w", err)
	}
	m.cfg = benchmarks.Config{
		Target: f.Target, Addrs: access.addrs, Secret: access.secret, TLS: access.tls, Reconnect: true,
		Wire: f.Wire, Set: f.Set, Conns: f.Conns, Pipeline: f.Pipeline, For: f.For, RedisWait: f.RedisWait,
		TimeoutPercent: f.TimeoutPercent, TimeoutWait: f.TimeoutWait,
		KeyLength: f.KeyLength, Lease: f.Lease, HoldTime: f.HoldTime, WarmUp: f.WarmUp, Threads: f.Threads,
	}
	if f.Keys != "unique" {
		n, err := strconv.ParseUint(f.Keys, 10, 31)
		if err != nil || n == 0 {
			return nil, fmt.Errorf("--keys must be \"unique\" or a positive number, not %q", f.Keys)
		}
		m.cfg.Keys = int(n)
	}
	return m, nil
}

// checkPassword keeps the password of Redis, which its protocol sends as it is, off the network unless the user has chosen that.
func (f *loadFlags) checkPassword(a access) error {
	if f.Target != "redis" || a.secret == nil || f.Security.TLS != nil {
		return nil
	}
	for _, addr := range a.addrs {
		if host, _, _ := net.SplitHostPort(addr); !clientenv.IsLocal(host) {
			return fmt.Errorf("the password would go to %s in clear: pass --tls, or --tls=false to allow that", addr)
		}
	}
	return nil
}

func (f *loadFlags) addCertificate(config *tls.Config) error {
	if f.TLSCert == "" && f.TLSKey == "" {
		return nil
	}
	if f.TLSCert == "" || f.TLSKey == "" || config == nil {
		return errors.New("--tls-cert and --tls-key require each other, and --tls")
	}
	certificate, err := tls.LoadX509KeyPair(f.TLSCert, f.TLSKey)
	if err != nil {
		return fmt.Errorf("--tls-cert and --tls-key: %w", err)
	}
	config.Certificates = []tls.Certificate{certificate}
	return nil
}
