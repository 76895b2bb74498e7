package main

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"ticketing/consensus"
	"ticketing/internal/memberaddr"
	"ticketing/internal/sleep"
	"ticketing/server"
)

const (
	// loopbackGrace is how long a member that listens on loopback has to show that the others
	// reach it all the same, as they do through a proxy on its machine.
	loopbackGrace = 10 * time.Second
	// loopbackReminder is the pause between two errors about a member that has not shown that.
	loopbackReminder = time.Minute
	// loopbackRetry is the pause between two lookups of the other members.
	loopbackRetry = 2 * time.Second
)

// loopbackCheck finds a member that listens on loopback by accident, while the others are
// elsewhere. Debian, for one, maps a host's own name to 127.0.1.1 in /etc/hosts.
type loopbackCheck struct {
	network
	own    consensus.Addresses
	others []string // their peer addresses
	at     server.Addresses
	ready  func() bool
	log    *slog.Logger
}

// run logs an error for as long as it seems that the other members cannot reach this one.
// It never stops the server: behind a proxy, the member may only be waiting for the others.
// It runs beside the server, because /etc/hosts answers for the member's own name long
// before DNS may answer for the others.
func (c loopbackCheck) run(ctx context.Context) {
	var deaf error
	var causes []error
	for _, a := range addressFlags(c.at) {
		// An address that is not from the member list was chosen with a flag, on purpose.
		if !slices.Contains(memberaddr.All(c.own), a.value) {
			continue
		}
		if ip, err := c.resolve(ctx, a.value); err == nil && ip.IP.IsLoopback() {
			cause := fmt.Errorf("this member's address %s resolves to the loopback address %s, which other machines cannot reach: "+
				"correct the name in /etc/hosts, or set %s to the address to listen on, such as 0.0.0.0 and the same port", a.value, ip.String(), a.flag)
			if a.flag == "--listen-peer" {
				deaf = cause
			}
			if a.flag != "--http" { // often on loopback on purpose, and the cluster does not need it
				causes = append(causes, cause)
			}
		}
	}
	if causes == nil {
		return
	}
	found, remote := c.awaitMemberBeyondLoopback(ctx)
	if !found {
		return
	}
	for _, cause := range causes {
		c.log.Warn("listening on loopback, although other members do not", "error", cause)
	}
	if deaf == nil || !remote {
		return
	}
	for pause := loopbackGrace; sleep.For(ctx, pause) && !c.ready(); pause = loopbackReminder {
		c.log.Error("not ready, probably because the other members cannot reach this one", "error", deaf)
	}
}

// awaitMemberBeyondLoopback reports whether a member has an address that is not loopback,
// and whether one such address belongs to another machine. It waits while that depends on
// names that do not resolve.
func (c loopbackCheck) awaitMemberBeyondLoopback(ctx context.Context) (found, remote bool) {
	for {
		unknown := false
		for _, address := range append([]string{c.own.Peer}, c.others...) {
			ip, err := c.resolve(ctx, address)
			if err != nil {
				unknown = true
			} else if !ip.IP.IsLoopback() {
				found, remote = true, remote || !c.has(ip)
			}
		}
		if remote || !unknown || !sleep.For(ctx, loopbackRetry) {
			return found, remote
		}
	}
}

// checkLoopback runs a loopbackCheck for a member.
func checkLoopback(ctx context.Context, s *server.Server, cfg *server.Config) {
	ready := func() bool { return s.Ready(ctx) == nil }
	loopbackCheck{realNetwork(cfg.Names), cfg.Own, cfg.OtherPeers(), cfg.Addresses, ready, cfg.Log.Logger}.run(ctx)
}
