package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/alecthomas/kong"

	"ticketing/consensus"
	"ticketing/internal/dial"
	"ticketing/internal/memberaddr"
	"ticketing/internal/memberlist"
	"ticketing/loop/transport"
	"ticketing/proto/peer"
	"ticketing/storage"
)

type joinFlags struct {
	Via string `arg:"" name:"member" placeholder:"HOST[:PORT]" help:"The peer address of any running member (the default port is 5226)."`

	DataDir  string               `required:"" type:"path" placeholder:"DIR" help:"Data directory to create; must be empty or not exist."`
	Address  string               `required:"" placeholder:"HOST|CLIENT,PEER[,http=A][,tls=A][,wire3=A]" help:"Where others reach the new member. A bare host implies the ports 5225 for clients, 5226 for members and 5280 for HTTP, and the cluster's ports for TLS and wire 3."`
	Replaces *memberaddr.Selector `placeholder:"HOST[:PORT]|N" help:"Take the number and the vote of the member that is listed with this host, address or number. It must be down, and its store is never admitted again (default: add a member)."`
	Cluster  string               `placeholder:"NAME" help:"Fail unless the cluster has this name (default: any)."`
	Timeout  time.Duration        `default:"1m" placeholder:"DURATION" help:"How long to wait for the cluster to answer, for earlier joiners to be promoted, and for the member to be added (default ${default})."`

	SecretsDir        string `type:"path" placeholder:"DIR" help:"The new member's directory from \"ticketd certs\". It stands in for the four flags below (default: none)."`
	ClusterSecretFile string `type:"path" placeholder:"FILE" help:"Cluster secrets, as for \"ticketd serve\" (default: none)."`
	PeerTLSCert       string `name:"peer-tls-cert" type:"path" placeholder:"FILE" help:"The new member's certificate chain for connections between members, as for \"ticketd serve\" (default: no TLS)."`
	PeerTLSKey        string `name:"peer-tls-key" type:"path" placeholder:"FILE" help:"Private key for --peer-tls-cert, in PEM."`
	PeerTLSCA         string `name:"peer-tls-ca" type:"path" placeholder:"FILE" help:"PEM certificates of the CAs that sign the members' certificates."`
}

// recheckTimeout bounds the question whether a store that has joined is still a member.
const recheckTimeout = 3 * time.Second

// Run adds a member to a cluster, and creates its store.
func (f *joinFlags) Run(out *output, parsed *kong.Context) error {
	warnOfVariables(out, parsed)
	at, err := f.check()
	if err != nil {
		return err
	}
	via, err := f.contact(at)
	if err != nil {
		return err
	}
	return forOwner(f.DataDir, func() error {
		// The directory comes first, or a typo in its name would leave a member without a store.
		dir, err := storage.Reserve(f.DataDir, storage.Options{Logger: slog.New(slog.DiscardHandler)})
		if errors.Is(err, storage.ErrExists) {
			return f.confirm(out, via, at, err)
		}
		if err != nil {
			return err
		}
		return errors.Join(f.join(out, via, dir), dir.Close())
	})
}

// check validates the flags, and returns the addresses as far as they are known without the cluster.
func (f *joinFlags) check() (at consensus.Addresses, err error) {
	if f.Timeout <= 0 {
		return at, usage("--timeout must be positive")
	}
	if at, err = memberaddr.ParseAddress(f.Address, consensus.Addresses{}); err != nil {
		return at, usage("--address %w", err)
	}
	return at, nil
}

// contact says how to reach the cluster.
func (f *joinFlags) contact(at consensus.Addresses) (via transport.JoinConfig, err error) {
	var isHost bool
	if via.Address, isHost = memberaddr.WithPort(f.Via, memberaddr.PeerPort); !isHost {
		if via.Address = f.Via; memberaddr.CheckOne(f.Via) != nil {
			return via, usage("%q: expected the host of a running member, or the host and port of its peer address", f.Via)
		}
	}
	serve := serveFlags{
		SecretsDir: f.SecretsDir, ClusterSecretFile: f.ClusterSecretFile,
		PeerTLSCert: f.PeerTLSCert, PeerTLSKey: f.PeerTLSKey, PeerTLSCA: f.PeerTLSCA,
	}
	k, err := serve.readAsMember(at)
	if err != nil {
		return via, err
	}
	return k.JoinConfig(via.Address, dial.NewNames(slog.New(slog.DiscardHandler))), nil
}

// join creates the store only once the cluster has added it, since the leader chooses its number. If it
// is interrupted in between, the list has a learner that never starts, and the next join from the
// same address takes its place.
func (f *joinFlags) join(out *output, via transport.JoinConfig, dir *storage.Reserved) error {
	if err := dir.Rehearse(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), f.Timeout)
	defer cancel()
	progress := func(waitingFor string) { fmt.Fprintf(out.stderr, "waiting for %s\n", waitingFor) }
	cluster, err := transport.AwaitCluster(ctx, via, progress)
	if err != nil {
		return err
	}
	if f.Cluster != "" && f.Cluster != cluster.Cluster {
		return fmt.Errorf("%s belongs to cluster %q, and --cluster is %q", via.Address, cluster.Cluster, f.Cluster)
	}
	request, err := f.prepare(out, cluster.List)
	if err != nil {
		return err
	}
	joined, err := transport.Join(ctx, via, request, progress)
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%w; the member may have been added all the same, and it is safe to run this command again", err)
	}
	if err != nil {
		return err
	}
	m, err := memberlist.FromList(joined.Cluster, joined.Config, joined.Node, joined.List)
	if err == nil {
		err = dir.Create(m.Identity())
	}
	if err != nil {
		return fmt.Errorf("%w; the cluster has added node %d as a learner: run this command again, or `ticket member remove %[2]d`", err, joined.Node)
	}
	printCreated(out, m, f.DataDir)
	printStart(out, m, f.DataDir, f.SecretsDir)
	fmt.Fprintln(out.stdout, "it gets a vote by itself once it has caught up, if it replaces a voter or the number of voters is then odd; `ticket member list` shows that")
	return nil
}

// prepare completes the request from the cluster's list, and says what the change means for clients.
func (f *joinFlags) prepare(out *output, list consensus.MemberList) (r peer.JoinRequest, err error) {
	r.Store = consensus.StoreID(storage.NewID())
	if r.Addresses, err = memberaddr.ParseAddress(f.Address, list.Members[0].Addresses); err != nil {
		return r, usage("--address %w", err)
	}
	if r.Replaces, err = f.replaced(list.Members); err != nil {
		return r, err
	}
	// An interrupted run has taken the old address off the list, and left a learner whose place this one gets.
	interrupted := slices.ContainsFunc(list.Members, func(m consensus.Member) bool { return m.Replacing && m.Peer == r.Addresses.Peer })
	if f.Replaces != nil && r.Replaces == 0 && !interrupted {
		return r, fmt.Errorf("--replaces: %v is not a member; write the address as `ticket member list` shows it, or leave the flag out to add a member", f.Replaces)
	}
	for _, advice := range memberlist.ClientAdvice(list, expectedList(list, r)) {
		fmt.Fprintln(out.stdout, advice)
	}
	return r, nil
}

// replaced returns the number that --replaces stands for. It is 0 without the flag, or if no member has that address.
func (f *joinFlags) replaced(members []consensus.Member) (consensus.NodeID, error) {
	if f.Replaces == nil {
		return 0, nil
	}
	addresses := map[int]memberaddr.Addresses{}
	for _, m := range members {
		addresses[int(m.Node)] = m.Addresses
	}
	node, err := f.Replaces.Find(addresses)
	if err != nil {
		return 0, usage("--replaces: %w", err)
	}
	return consensus.NodeID(node), nil
}

// expectedList is what the leader will make of r, as far as it matters to clients. A learner that an
// interrupted join has left is replaced.
func expectedList(list consensus.MemberList, r peer.JoinRequest) consensus.MemberList {
	joiner := consensus.Member{Node: r.Replaces, Addresses: r.Addresses}
	list.Members = slices.DeleteFunc(slices.Clone(list.Members), func(m consensus.Member) bool {
		replaced := m.Node == r.Replaces || !m.Voter && m.Peer == r.Addresses.Peer
		joiner.Replacing = joiner.Replacing || replaced && (m.Voter || m.Replacing)
		return replaced
	})
	for n := consensus.NodeID(1); joiner.Node == 0; n++ {
		if _, taken := list.Member(n); !taken {
			joiner.Node = n
		}
	}
	list.Members = append(list.Members, joiner)
	return list
}

// confirm succeeds if the store in the directory is what an earlier run of this command has made, and
// returns exists otherwise. It does not need the cluster, which may be waiting for this very member.
func (f *joinFlags) confirm(out *output, via transport.JoinConfig, at consensus.Addresses, exists error) error {
	found, err := storage.Inspect(f.DataDir, storage.Options{Logger: slog.New(slog.DiscardHandler)})
	if err != nil || found.Identity.Mode != storage.ModeCluster {
		return exists
	}
	m, err := memberlist.Decode(found.Identity)
	if err != nil || m.Slot == 0 || m.Own().Peer != at.Peer || m.Own().Client != at.Client || f.Cluster != "" && f.Cluster != m.Cluster {
		return exists
	}
	ctx, cancel := context.WithTimeout(context.Background(), recheckTimeout)
	defer cancel()
	if cluster, err := transport.Describe(ctx, via); err != nil {
		fmt.Fprintf(out.stderr, "ticketd: could not check that this store is still a member: %v\n", err)
	} else if err := checkStillMember(m, cluster.Config, cluster.List, via.Address); err != nil {
		return fmt.Errorf("%s: %w", f.DataDir, err)
	}
	if replaced, err := f.replaced(m.Members); err != nil {
		return err
	} else if replaced != 0 && replaced != m.Self {
		return fmt.Errorf("%s: this store has joined as node %d, and not in the place of node %d; start it, and once it has caught up, "+
			"`ticket member remove %[3]d` gives it the vote", f.DataDir, m.Self, replaced)
	}
	if err := verifyStore(f.DataDir); errors.Is(err, storage.ErrDamaged) {
		return fmt.Errorf("%w; while the other members have a leader, join again with a new data directory and --replaces %d", err, m.Self)
	} else if err != nil && !errors.Is(err, storage.ErrLocked) {
		return err
	}
	fmt.Fprintf(out.stdout, "store %s in %s has already joined cluster %s as node %d\n", storage.ID(m.Store), f.DataDir, m.Cluster, m.Self)
	printStart(out, m, f.DataDir, f.SecretsDir)
	return nil
}

// checkStillMember compares a joiner's store with what the member at address has said: the hash of
// its cluster's first list, and its list in force. That member may be the stray one, or may lag.
func checkStillMember(m *memberlist.List, firstHash [32]byte, list consensus.MemberList, address string) error {
	own, _ := list.Member(m.Self)
	hasID := list.Cluster != consensus.ClusterID{} // a founder has none until it has applied a list
	switch {
	case firstHash == m.Hash() && list.Generation > m.Generation:
		return fmt.Errorf("the cluster at %s has been recovered without this store; if that is the cluster in use, join it with a new data directory", address)
	case firstHash != m.Hash() || hasID && list.Cluster != m.ID:
		return fmt.Errorf("this store has joined another cluster than the one at %s; keep the store, because `ticketd init` may have been repeated there, "+
			"and run `ticket doctor` with the addresses of all machines", address)
	case own.Store != m.Store && list.Slot >= m.Slot:
		return fmt.Errorf("this store is not a member of the cluster at %s any more; to use this machine again, join with a new data directory", address)
	}
	return nil
}

// verifyStore reads the whole store, unless a server has it.
func verifyStore(dir string) error {
	store, err := storage.Take(dir, storage.Options{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	_, _, err = store.Read()
	return errors.Join(err, store.Close())
}
