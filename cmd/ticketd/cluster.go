package main

import (
	"log/slog"
	"math/rand/v2"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/loop/transport"
	"ticketing/proto/peer"
	"ticketing/storage"
)

// membership reads the member list from the store; nil for a standalone server. A
// member never creates a store or falls back to standalone mode.
func (f *serveFlags) membership() (*membership, error) {
	if f.Cluster == "" {
		return nil, nil
	}
	// Only the addresses are needed here; opening the store verifies the rest.
	options := storage.Options{Identity: f.identity(), Logger: slog.New(slog.DiscardHandler)}
	identity, err := storage.Identify(f.DataDir, options)
	if err != nil {
		return nil, err
	}
	return decodeMembership(identity)
}

// identity returns the identity that the store must have.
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
		Heartbeat:       consensus.MonotonicTime(f.Heartbeat),
		ElectionTimeout: consensus.MonotonicTime(f.ElectionTimeout),
		Seed:            rand.Uint64(),
	}
}

// transportConfig is how the members reach each other; nil for a standalone server.
func (p *resolvedConfig) transportConfig() *transport.Config {
	m := p.member
	if m == nil {
		return nil
	}
	return &transport.Config{
		Self: func() peer.Identity {
			return peer.Identity{
				Cluster: m.cluster, Node: m.self, Store: m.store, Config: m.hash(), Secrets: p.clusterSecrets.Get(),
				Program: peer.Program{Rules: lock.Version, Stay: p.stayOnVersion},
			}
		},
		TLS:     configOf(p.peerTLS),
		Listen:  p.at.peer,
		Members: m.peers(),

		ElectionTimeout: p.electionTimeout,
	}
}
