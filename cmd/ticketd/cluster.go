package main

import (
	"log/slog"
	"math/rand/v2"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/loop"
	"ticketing/peer"
	"ticketing/storage"
)

// membership reads what the member's store was made with; nil for a server on
// its own. A cluster node never turns into a lone server, nor makes itself a
// store: both are refused here or when the store is opened.
func (f *serveFlags) membership() (*membership, error) {
	if f.Cluster == "" {
		return nil, nil
	}
	// Who opens the store checks the rest; this is only to know the addresses.
	options := storage.Options{Identity: f.identity(), Logger: slog.New(slog.DiscardHandler)}
	identity, err := storage.Identify(f.DataDir, options)
	if err != nil {
		return nil, err
	}
	return decodeMembership(identity)
}

// identity is what the store must be.
func (f *serveFlags) identity() storage.Identity {
	if f.Cluster == "" {
		return storage.Identity{Mode: storage.ModeSingle}
	}
	return storage.Identity{Mode: storage.ModeCluster, Cluster: f.Cluster}
}

// consensus is the configuration of the log.
func (f *serveFlags) consensus(m *membership) consensus.Config {
	if m == nil {
		return consensus.Config{Node: 1, Members: 1}
	}
	return consensus.Config{
		Node:            m.self,
		Members:         len(m.members),
		Store:           m.store,
		Join:            m.join,
		Heartbeat:       consensus.Mono(f.Heartbeat),
		ElectionTimeout: consensus.Mono(f.ElectionTimeout),
		Seed:            rand.Uint64(),
	}
}

// loopPeers is how the members reach each other; nil for a server on its own.
func (p *plan) loopPeers() *loop.Peers {
	m := p.member
	if m == nil {
		return nil
	}
	return &loop.Peers{
		Self: func() peer.Identity {
			return peer.Identity{
				Cluster: m.cluster, Node: m.self, Store: m.store, Config: m.hash(), Secrets: p.clusterSecrets.Get(),
				Program: peer.Program{Rules: lock.Version, Stay: p.stayOnVersion},
			}
		},
		TLS:     configOf(p.peerTLS),
		Listen:  p.at.peer,
		Members: m.peers(),
	}
}
