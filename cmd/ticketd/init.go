package main

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/alecthomas/kong"
	"github.com/cockroachdb/pebble/v2/vfs"

	"ticketing/consensus"
	"ticketing/internal/memberaddr"
	"ticketing/internal/memberlist"
	"ticketing/internal/provision"
	"ticketing/storage"
)

type initFlags struct {
	DataDir string   `required:"" type:"path" placeholder:"DIR" help:"Data directory to create; must be empty or not exist, except with --convert."`
	Cluster string   `required:"" placeholder:"NAME" help:"The cluster's name, the same on all members."`
	Address string   `placeholder:"HOST|CLIENT,PEER[,http=A][,tls=A][,wire3=A]" help:"Begin a cluster with this member alone; others come with \"ticketd join\". Never repeat this on a machine that has lost its store. A bare host implies the ports 5225 for clients, 5226 for members and 5280 for HTTP."`
	Convert bool     `help:"With --address: make a member of the stopped standalone server whose store is in --data-dir. Its locks stay held. Until it is started, it can be converted again with another name or address."`
	Member  []string `sep:" " placeholder:"N=CLIENT,PEER[,http=A][,tls=A][,wire3=A]" help:"Instead of --address: a member and its client and peer addresses. Repeat for each of the three or five members, with the same list on all of them. They elect a leader once all have connected."`
	Node    *int     `placeholder:"N" help:"With --member: the number of this member, starting at 1."`
	Join    bool     `help:"With --member: create a replacement for a lost or retired store; activate it with \"ticket replace-store\"."`

	SecretsDir string `type:"path" placeholder:"DIR" help:"The directory from \"ticketd certs\" that the member will be started with. Nothing is created unless it fits the member's address (default: no check)."`
}

// nameMaxBytes bounds a cluster's name.
const nameMaxBytes = 64

// Run creates the store of a cluster member.
func (f *initFlags) Run(out *output, parsed *kong.Context) error {
	warnOfVariables(out, parsed)
	if err := f.check(); err != nil {
		return err
	}
	create := f.createFounder
	if f.Address != "" {
		create = f.createSole
	}
	return forOwner(f.DataDir, func() error { return create(out) })
}

func checkClusterName(name string) error {
	if name == "" || len(name) > nameMaxBytes || strings.ContainsFunc(name, notInName) {
		return usage("--cluster %q: expected 1 to %d letters, digits, dots, dashes and underscores", name, nameMaxBytes)
	}
	return nil
}

func (f *initFlags) check() error {
	if err := checkClusterName(f.Cluster); err != nil {
		return err
	}
	switch {
	case f.Address != "" && (f.Member != nil || f.Node != nil || f.Join):
		return usage("--address begins a cluster of one, and cannot be combined with --member, --node or --join; to add a member, use \"ticketd serve --members\"")
	case f.Address == "" && f.Convert:
		return usage("--convert requires --address")
	case f.Address == "" && (f.Member == nil || f.Node == nil):
		return usage("give --address for the first member of a cluster, or --node and a --member for each of three or five")
	}
	return nil
}

// createFounder creates the store of one of the three or five members that begin together.
func (f *initFlags) createFounder(out *output) error {
	m, err := memberlist.New(f.Cluster, *f.Node, f.Join, f.Member)
	if err != nil {
		return usage("--node, --member: %w", err)
	}
	if err := m.CheckOptionalAddresses(); err != nil {
		return usage("--member: %w", err)
	}
	if err := checkSecretsDir(f.SecretsDir, m.Own().Addresses); err != nil {
		return err
	}
	if err := m.CreateStore(vfs.Default, f.DataDir); err != nil {
		return err
	}
	printCreated(out, m, f.DataDir)
	if f.Join {
		fmt.Fprintf(out.stdout, "start it, then run: ticket replace-store %d %s\n", m.Self, storage.ID(m.Store))
	}
	return nil
}

// createSole creates the store of a cluster of one.
func (f *initFlags) createSole(out *output) error {
	at, err := memberaddr.ParseAddress(f.Address, consensus.Addresses{})
	if err != nil {
		return usage("--address %w", err)
	}
	if err := checkSecretsDir(f.SecretsDir, at); err != nil {
		return err
	}
	if f.Convert {
		return f.convert(out, at)
	}
	m := memberlist.NewSole(f.Cluster, consensus.StoreID(storage.NewID()), at)
	err = m.CreateStore(vfs.Default, f.DataDir)
	if exists, ok := errors.AsType[*storage.Error](err); ok && errors.Is(err, storage.ErrExists) {
		exists.Advice += "; if it is a standalone server's, add --convert to keep its locks"
	}
	if err != nil {
		return err
	}
	printCreated(out, m, f.DataDir)
	printStart(out, m, f.DataDir, f.SecretsDir)
	printGrowth(out, m, f.SecretsDir)
	return nil
}

func (f *initFlags) convert(out *output, at consensus.Addresses) error {
	m, already, err := provision.Convert(vfs.Default, f.DataDir, f.Cluster, at)
	if err != nil {
		return err
	}
	when := "now"
	if already {
		when = "already"
	}
	fmt.Fprintf(out.stdout, "store %s in %s is %s node %d of cluster %s, with all its locks\n", storage.ID(m.Store), f.DataDir, when, m.Self, m.Cluster)
	if at.TLS == "" || at.Wire3 == "" {
		fmt.Fprintln(out.stdout, "if the server has --listen-tls or --listen3, --address needs tls= or wire3=: repeat this command with them before you start it")
	}
	if at.Wire3 != "" {
		fmt.Fprintf(out.stdout, "clients of wire 3 have no service until the cluster has three voters, and then need their addresses and the fingerprint %s\n",
			memberlist.HexFingerprint(m))
	}
	printStart(out, m, f.DataDir, f.SecretsDir)
	printGrowth(out, m, f.SecretsDir)
	fmt.Fprintln(out.stdout, "delete all backups and snapshots of this store: a server that starts on one would grant locks beside the cluster")
	return nil
}

func notInName(r rune) bool {
	letter := r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z'
	return !letter && !(r >= '0' && r <= '9') && !strings.ContainsRune(".-_", r)
}

// The rest is shared by the commands that make a store.

func warnOfVariables(out *output, parsed *kong.Context) {
	if names := unknownVariables(parsed.Model.Node, os.Environ()); names != nil {
		fmt.Fprintf(out.stderr, "ticketd: %s: %s\n", unknownVariablesWarning, strings.Join(names, ","))
	}
}

// forOwner runs a command that writes in dir. If root runs it, the files go to the owner of dir,
// also after a failure, since the service may be started on what that has left.
func forOwner(dir string, command func() error) error {
	err := command()
	if chownErr := storage.GiveToOwner(dir); err == nil {
		err = chownErr
	}
	return err
}

func printCreated(out *output, m *memberlist.List, dir string) {
	fmt.Fprintf(out.stdout, "store %s of node %d in cluster %s created in %s\n", storage.ID(m.Store), m.Self, m.Cluster, dir)
}

// printStart and printGrowth take an empty secretsDir if none was given.
func printStart(out *output, m *memberlist.List, dir, secretsDir string) {
	if secretsDir != "" {
		fmt.Fprintf(out.stdout, "start it: ticketd serve --data-dir %s --cluster %s --secrets-dir %s (for the service, set TICKETD_CLUSTER=%[2]s and TICKETD_SECRETS_DIR=%[3]s)\n",
			dir, m.Cluster, secretsDir)
		return
	}
	fmt.Fprintf(out.stdout, "start it, with its secrets: ticketd serve --data-dir %s --cluster %s (for the service, set TICKETD_CLUSTER=%[2]s)\n", dir, m.Cluster)
}

func printGrowth(out *output, m *memberlist.List, secretsDir string) {
	flags := "--members ALL_HOSTS --grant-after LONGEST_LEASE --data-dir DIR"
	if secretsDir != "" {
		flags += " --secrets-dir ITS_SECRETS"
	}
	fmt.Fprintf(out.stdout, "to add a member, run on its machine: ticketd serve --cluster %s %s\n", m.Cluster, flags)
}
