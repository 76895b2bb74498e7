package loop

import (
	"time"

	"ticketing/proto"
	"ticketing/proto/peer"
)

// This file is the leader's side of a relay; relay.go describes the whole. A tunnel that introduces a client becomes
// that client's connection, with its address, rights and quotas, and takes a slot like any other.

// Why a leader refuses a relay. Clients put these words into their errors.
const (
	refusedNotLeader = "that member no longer leads"
	refusedBound     = "the leader runs with --release-on-disconnect, so a follower that stops would free the client's locks"
	refusedPort      = "the leader and the follower differ in whether clients use TLS"
	refusedFeatures  = "the follower has offered requests that the leader does not accept"
	refusedMaxLease  = "the leader has another --max-lease than the follower"
	refusedSecret    = "the leader does not accept the client's secret"
	refusedFull      = "the leader has reached --max-conns"
)

// protocolRelayed is wire 2 for a client that a follower relays.
func protocolRelayed(overTLS bool) *protocol {
	p := protocolWire2(overTLS)
	p.relayed = true
	p.welcome = peer.AppendRelayVerdict(nil, "")
	p.noSlot = peer.AppendRelayVerdict(nil, refusedFull)
	return p
}

// openRelayed reads the introduction at the front of b, on a tunnel that has counted as a gateway's so far.
func (f *frontend) openRelayed(c *conn, b []byte) (used int) {
	client, used, ok := peer.ParseRelayedClient(b)
	if !ok {
		f.finish(c, c.protocol.malformed)
	}
	if used == 0 {
		return 0
	}
	p := protocolRelayed(client.TLS)
	h := p.newHandshake(f.edge, challengeFacts{relays: true}).(*handshakeWire2)
	if refusal := f.refusalOf(&client, h); refusal != "" {
		f.finish(c, peer.AppendRelayVerdict(nil, refusal))
		return used
	}
	h.nonce = []byte(client.Nonce)
	secrets, response := f.auth.secrets(), []byte(client.Digest+"\n")
	if n, failure := h.verify(response, secrets); n == 0 {
		// The follower has accepted this secret, so nobody can guess by trying, and a delay would only hold up other relays.
		f.misdirected.warn(failure, client.Address, nil)
		f.metrics.handshakeFailures.Inc()
		f.finish(c, peer.AppendRelayVerdict(nil, refusedSecret))
		return used
	}

	f.gate.lent.release()
	c.protocol = p
	c.handshake = h
	c.link.client = client.Address
	c.entry.AsksForReserve = client.WantsReserve
	_ = clientTimeouts.SetOn(c.link.sock.Fd()) // a socket that fails here fails at its next read too
	f.identify(c, provedSecret(h, response, secrets))
	if c.hasSlot = f.takeSlot(); !c.hasSlot {
		f.noteFull()
	}
	f.admit(c)
	return used
}

// refusalOf returns why this member takes no such client through a relay, or "". own is the handshake that it would
// have offered itself. The client goes by the follower's nonce, so that must be true of this member too.
func (f *frontend) refusalOf(client *peer.RelayedClient, own *handshakeWire2) string {
	offered, ours := proto.Challenge{Nonce: []byte(client.Nonce)}, proto.Challenge{Nonce: own.nonce}
	switch {
	case !f.edge.Serves():
		return refusedNotLeader
	case f.edge.ReleasesOnDisconnect():
		return refusedBound
	case !f.relays.server.cfg.hasClientPort(client.TLS):
		return refusedPort
	case offered.MaxLeaseMillis() != ours.MaxLeaseMillis():
		return refusedMaxLease
	case !ours.Covers(&offered):
		return refusedFeatures
	}
	return ""
}

// closeIfFollowerGone closes a relayed connection if its follower has been removed, or has been silent for as long as a
// client's machine may be. The kernel of a frozen follower acknowledges all keep-alives, also for clients that have died.
func (f *frontend) closeIfFollowerGone(c *conn) {
	if c.phase != phaseOpen || !c.protocol.relayed {
		return
	}
	f.driver.calls.addSlice(func() {
		silence, isMember := f.driver.sequencer.SilenceOf(c.tunnelFrom.Node, c.tunnelFrom.Store)
		if isMember && time.Duration(silence) < f.limits.FollowerSilence {
			return
		}
		f.call(func() {
			if c.phase != phaseClosed {
				c.link.close()
			}
		})
	})
	f.driver.request()
}
