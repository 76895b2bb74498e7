package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"time"

	"github.com/alecthomas/kong"

	"ticketing/client"
	"ticketing/proto"
)

// cli is the command line, and the source of --help, the man page and the
// completion scripts. Each flag has an environment variable (TICKET_ADDR for
// --addr); the flag wins.
type cli struct {
	globals

	Run     runFlags     `cmd:"" help:"Run a command while holding a lock."`
	Acquire acquireFlags `cmd:"" help:"Acquire a lock and print its token. The lock is held until released or until its lease expires."`
	Release releaseFlags `cmd:"" help:"Release a lock."`
	Status  statusFlags  `cmd:"" help:"Show the status of a server."`
	Locks   locksFlags   `cmd:"" help:"List held locks, oldest first."`

	ForceRelease forceFlags   `cmd:"" help:"Release a lock regardless of its holder. In a cluster, --http must point to the leader."`
	ReplaceStore replaceFlags `cmd:"" help:"Replace the store of a cluster member that was lost or is being retired. --http must point to the leader."`
	Upgrade      upgradeFlags `cmd:"" help:"Switch to the newest rules now. Older releases cannot take over afterwards. Send to the leader (--http)."`

	Completion completionFlags `cmd:"" help:"Print a shell completion script."`
	Man        manFlags        `cmd:"" help:"Print the man page."`
}

type globals struct {
	Addr           []string `default:"127.0.0.1:5225" placeholder:"HOST:PORT" help:"Address of the server, or of all cluster members, separated by commas (default ${default})."`
	HTTP           string   `name:"http" default:"127.0.0.1:5280" placeholder:"HOST:PORT" help:"HTTP address of the server, used by status, locks, force-release, replace-store and upgrade (default ${default})."`
	AuthTokenFile  string   `type:"path" placeholder:"FILE" help:"File whose first line is the client secret (default: none)."`
	AdminTokenFile string   `type:"path" placeholder:"FILE" help:"File whose first line is the admin token for --http (default: none)."`
	TLS            bool     `name:"tls" help:"Connect to --addr over TLS."`
	TLSCA          string   `name:"tls-ca" type:"path" placeholder:"FILE" help:"PEM file with the CA certificates that --tls trusts (default: the system's)."`
	JSON           bool     `name:"json" help:"Print JSON: results on standard output, errors on standard error."`

	Version kong.VersionFlag `env:"-" help:"Print the version."`
}

// lockFlags are what an acquire needs.
type lockFlags struct {
	Wait  waitTime  `default:"30s" placeholder:"DURATION" help:"Maximum time to wait for the lock, in whole seconds; 0s tries once (default ${default}, at most 65535s)."`
	Lease leaseTime `default:"30s" placeholder:"DURATION" help:"Lease duration in whole seconds; the lock expires unless renewed (default ${default}, 1s to 65535s)."`
}

type acquireFlags struct {
	Key lockKey `arg:"" help:"Key to lock."`
	lockFlags
}

// Help is printed below the flags.
func (*acquireFlags) Help() string {
	return `Exits with 75 if the lock was not acquired. Do not use this command if the server runs with --release-on-disconnect: the lock would be released as soon as ticket exits.

Examples:

    ticket acquire report --lease 60s
    ticket acquire report --wait 0s --json || echo "not acquired"`
}

type releaseFlags struct {
	Key   lockKey `arg:"" help:"Key to release."`
	Token uint64  `arg:"" help:"Token printed by acquire."`
}

// Help is printed below the flags.
func (*releaseFlags) Help() string {
	return `Exits with 0 if the lock was released, 1 if it is not held with that token (its lease may have expired), or 75 if no server answered.

Examples:

    token=$(ticket acquire invoices) && ticket release invoices "$token"`
}

type statusFlags struct {
	Ready bool `help:"Only check readiness: exit 0 if ready, otherwise print the reason and exit 1."`
}

// Help is printed below the flags.
func (*statusFlags) Help() string {
	return `Examples:

    ticket status
    ticket status --json`
}

type locksFlags struct {
	Prefix  string   `placeholder:"TEXT" help:"List only keys with this prefix (default: all)."`
	HeldFor duration `default:"0s" placeholder:"DURATION" help:"List only locks held for at least this long (default ${default})."`
	Limit   int      `default:"100" placeholder:"N" help:"Maximum number of locks to list (default ${default})."`
}

// Help is printed below the flags.
func (*locksFlags) Help() string {
	return `Examples:

    ticket locks --prefix jobs/
    ticket locks --held-for 5m --json`
}

type forceFlags struct {
	Key lockKey `arg:"" help:"Key to release."`
}

// Help is printed below the flags.
func (*forceFlags) Help() string {
	return `The holder is not notified. It may keep working until its next renewal or until its lease expires; only fencing (checking tokens at the protected resource) stops its writes.

Examples:

    ticket force-release report`
}

type replaceFlags struct {
	Node  int    `arg:"" help:"Node number of the member."`
	Store string `arg:"" help:"ID of the new store, as printed by ticketd init --join."`
	Force bool   `env:"-" help:"Replace the store even if the old member still answers or the new store has not connected yet."`
}

// Help is printed below the flags.
func (*replaceFlags) Help() string {
	return `The old store is permanently removed from the cluster. The new one votes once it has caught up.

Examples:

    ticket replace-store 2 9f86d081884c7d659a2feaa0c55ad015`
}

type upgradeFlags struct{}

// Help is printed below the flags.
func (*upgradeFlags) Help() string {
	return `Without this command the switch happens once all members have run the new program for ten minutes. "ticket status" shows the active version and what the switch is waiting for.

Examples:

    ticket upgrade`
}

// lockKey is a key that the protocol accepts.
type lockKey string

// Validate is called by the parser.
func (k lockKey) Validate() error {
	if !proto.ValidKey([]byte(k)) {
		return fmt.Errorf("key %q must be 1 to %d bytes of UTF-8 without spaces or line breaks", string(k), proto.KeyMaxBytes)
	}
	return nil
}

// acquire asks for key.
func (f *lockFlags) acquire(ctx context.Context, c *client.Client, key lockKey) (*client.Lock, error) {
	lease := client.WithLease(time.Duration(f.Lease))
	if f.Wait == 0 {
		return c.TryAcquire(ctx, string(key), lease)
	}
	return c.Acquire(ctx, string(key), client.WithWait(time.Duration(f.Wait)), lease)
}

// dialPatience is how long to try to connect, in addition to --wait.
const dialPatience = 6 * time.Second

// dial connects as the flags say.
func (g *globals) dial(ctx context.Context, wait time.Duration) (*client.Client, error) {
	var options []client.Option
	secret, err := firstLine(g.AuthTokenFile)
	if err != nil {
		return nil, exitError{exitUsage, fmt.Errorf("--auth-token-file: %w", err)}
	}
	if secret != nil {
		options = append(options, client.WithSecret(secret))
	}
	if g.TLS {
		authorities, err := pool(g.TLSCA)
		if err != nil {
			return nil, exitError{exitUsage, fmt.Errorf("--tls-ca: %w", err)}
		}
		options = append(options, client.WithTLS(&tls.Config{RootCAs: authorities}))
	}
	ctx, cancel := context.WithTimeout(ctx, wait+dialPatience)
	defer cancel()
	return client.Dial(ctx, g.Addr, options...)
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
