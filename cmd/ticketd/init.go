package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/alecthomas/kong"
	"github.com/cockroachdb/pebble/v2/vfs"

	"ticketing/internal/memberlist"
	"ticketing/storage"
)

type initFlags struct {
	DataDir string   `required:"" type:"path" placeholder:"DIR" help:"Data directory to create; must be empty or not exist."`
	Cluster string   `required:"" placeholder:"NAME" help:"The cluster's name, the same on all members."`
	Node    int      `required:"" placeholder:"N" help:"Number of this member, starting at 1."`
	Join    bool     `help:"Create a replacement for a lost or retired store; activate it with \"ticket replace-store\"."`
	Member  []string `required:"" sep:" " placeholder:"N=CLIENT,PEER[,http=A][,tls=A][,wire3=A]" help:"A member and its client and peer addresses. Repeat for each of the three or five members, with the same list on all of them."`
}

// nameMaxBytes bounds a cluster's name.
const nameMaxBytes = 64

// Run creates the store of a cluster member.
func (f *initFlags) Run(out *output, parsed *kong.Context) error {
	if names := unknownVariables(parsed.Model.Node, os.Environ()); names != nil {
		fmt.Fprintf(out.stderr, "ticketd: %s: %s\n", unknownVariablesWarning, strings.Join(names, ","))
	}
	if f.Cluster == "" || len(f.Cluster) > nameMaxBytes || strings.ContainsFunc(f.Cluster, notInName) {
		return usage("--cluster %q: expected 1 to %d letters, digits, dots, dashes and underscores", f.Cluster, nameMaxBytes)
	}
	m, err := memberlist.New(f.Cluster, f.Node, f.Join, f.Member)
	if err != nil {
		return usage("--node, --member: %w", err)
	}
	if err := m.CheckOptionalAddresses(); err != nil {
		return usage("--member: %w", err)
	}
	if err := m.CreateStore(vfs.Default, f.DataDir); err != nil {
		return err
	}
	store := storage.ID(m.Store)
	fmt.Fprintf(out.stdout, "store %s of node %d in cluster %s created in %s\n", store, m.Self, m.Cluster, f.DataDir)
	if f.Join {
		fmt.Fprintf(out.stdout, "start it, then run: ticket replace-store %d %s\n", m.Self, store)
	}
	return nil
}

func notInName(r rune) bool {
	letter := r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z'
	return !letter && !(r >= '0' && r <= '9') && !strings.ContainsRune(".-_", r)
}
