package loop

import (
	"bytes"
	"crypto/tls"
	"net"
	"strings"
	"testing"
	"time"

	"ticketing/consensus"
	"ticketing/internal/credentials/certtest"
	"ticketing/proto/peer"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// membersTLS presents a certificate from signer, and trusts the test's authority.
func membersTLS(signer *certtest.Authority, options certtest.Options) *tls.Config {
	return &tls.Config{
		Certificates: []tls.Certificate{pairOf(signer, options)},
		RootCAs:      authority().Pool(),
		ClientCAs:    authority().Pool(),
		ClientAuth:   tls.RequireAndVerifyClientCert,
		MinVersion:   tls.VersionTLS13,
		ServerName:   "127.0.0.1",
	}
}

func good() *tls.Config { return membersTLS(authority(), certtest.Options{}) }

func byTLSPeers(cfg *Config) { cfg.Transport.TLS = good }

// acceptTLS is accept over TLS.
func (ms *memberServer) acceptTLS(t *testing.T, n consensus.NodeID) *line {
	t.Helper()
	nc, err := ms.others[n-2].Accept()
	if err != nil {
		t.Fatal(err)
	}
	l := newLine(t, tls.Server(nc, good()))
	if _, err := peer.ServerHandshake(l.Conn, identity(n)); err != nil {
		t.Fatal(err)
	}
	return l
}

// joinTLS is join over TLS.
func (ms *memberServer) joinTLS(t *testing.T, who peer.Identity) *line {
	t.Helper()
	l := newLine(t, tls.Client(ms.reach(t), good()))
	if _, err := peer.ClientHandshake(l.Conn, who, 1); err != nil {
		t.Fatal(err)
	}
	return l
}

func TestMembersTalkOverTLS(t *testing.T) {
	ms := startMember(t, byTLSPeers)
	out, in := ms.acceptTLS(t, 2), ms.joinTLS(t, identity(2))
	if h := out.hello(); h != helloOf(1) {
		t.Fatalf("hello %+v", h)
	}
	in.say(helloFrame(2))
	large := consensus.Message{Type: consensus.MsgChunk, Meta: consensus.SnapshotMeta{Chunks: 1},
		Data: bytes.Repeat([]byte{7}, consensus.MaxChunk)}
	in.say(peer.AppendMessage(nil, &large))
	require.Eventually(t, "it has come", func() bool { _, m := ms.received(); return len(m) == 1 })
	if _, m := ms.received(); !bytes.Equal(m[0].Data, large.Data) {
		t.Error("a message has changed")
	}
	ms.want(func(f *fakeMember) { f.sends = []consensus.Send{{To: 2, Message: large}} })
	if m := out.message(); !bytes.Equal(m.Data, large.Data) {
		t.Error("a message has changed")
	}
	out.Close()
	in.Close()
	require.Eventually(t, "both have ended", func() bool {
		return ms.metric("ticketd_peers_connected") == "0" && ms.incoming() == 0
	})
	ms.acceptTLS(t, 2).hello() // and is dialled again
}

// The last message arrives although the connection is closed after it.
func TestATLSMemberLearnsWhyItIsRejected(t *testing.T) {
	ms := startMember(t, byTLSPeers)
	l := ms.joinTLS(t, identity(2))
	l.say(helloFrame(3), make([]byte, 1<<20))
	if f := l.next(); f.Type != peer.TypeRejected || !strings.Contains(string(f.Body), "identified itself as node 3") {
		t.Errorf("got %d %q", f.Type, f.Body)
	}
	if f := l.next(); f.Type != 0 {
		t.Errorf("and then %+v", f)
	}
	require.Eventually(t, "it is gone", func() bool { return ms.incoming() == 0 })
}

// The rejected side reads the reason.
func TestARefusalOverTLSIsRead(t *testing.T) {
	ms := startMember(t, byTLSPeers)
	l := ms.acceptTLS(t, 2)
	l.hello()
	l.say(peer.AppendRejected(nil, "store 01 is not the one of node 1"))
	l.Close()
	require.Eventually(t, "it is logged", func() bool { return ms.log.has("rejected by peer: store 01 is not the one of node 1") })
}

// A peer without TLS or without a trusted certificate is rejected even if it knows the
// cluster secret. The log says what to do.
func TestMembersThatAreRefusedOverTLS(t *testing.T) {
	other := certtest.NewAuthority()
	for _, tc := range []struct {
		name string
		cfg  *tls.Config // nil: none
		want string
	}{
		{"no TLS", nil, "peer does not use TLS: set --secrets-dir or --peer-tls-cert on all members or on none"},
		{"another authority", membersTLS(other, certtest.Options{}), "peer certificate failed verification against this node's CA (in --secrets-dir, or --peer-tls-ca)"},
		{"expired", membersTLS(authority(), certtest.Options{Begins: -2 * time.Hour, Ends: -time.Hour}), "expired"},
		{"not for dialling", membersTLS(authority(), certtest.Options{ServerOnly: true}), "incompatible key usage"},
		{"no certificate", &tls.Config{InsecureSkipVerify: true}, "certificate"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			ms := startMember(t, byTLSPeers)
			nc := ms.reach(t)
			_ = nc.SetDeadline(time.Now().Add(patience))
			if tc.cfg != nil {
				nc = tls.Client(nc, tc.cfg)
			}
			if _, err := peer.ClientHandshake(nc, identity(2), 1); err == nil {
				t.Fatal("it is let in")
			}
			require.Eventually(t, "it is logged", func() bool { return ms.log.has(tc.want) })
		})
	}
}

// The same for the members that this node dials.
func TestMembersThatThisNodeRefusesOverTLS(t *testing.T) {
	other := certtest.NewAuthority()
	elsewhere := membersTLS(authority(), certtest.Options{Hosts: []string{"192.0.2.1"}})
	distrusts := good()
	distrusts.ClientCAs = other.Pool()
	for _, tc := range []struct {
		name string
		cfg  *tls.Config // nil: none
		want string
	}{
		{"no TLS", nil, "set --secrets-dir or --peer-tls-cert on all members"},
		{"another authority", membersTLS(other, certtest.Options{}), "peer certificate failed verification against this node's CA (in --secrets-dir, or --peer-tls-ca)"},
		{"another address", elsewhere, "valid for 192.0.2.1, not 127.0.0.1"},
		{"it refuses", distrusts, "rejected by peer: our certificate was not accepted"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			ms := startMember(t, byTLSPeers)
			dials := 1
			if tc.cfg == nil { // one closed handshake may also be a port that has just closed, so only the second is logged
				dials = 2
			}
			for range dials {
				nc, err := ms.others[0].Accept()
				if err != nil {
					t.Fatal(err)
				}
				_ = nc.SetDeadline(time.Now().Add(patience))
				var way net.Conn = nc
				if tc.cfg != nil {
					way = tls.Server(nc, tc.cfg)
				}
				if _, err := peer.ServerHandshake(way, identity(2)); err == nil {
					t.Error("they come to terms")
				} else if tc.cfg == nil && !strings.Contains(err.Error(), "peer uses TLS but this node does not") {
					t.Errorf("the one without TLS says %v", err)
				}
				nc.Close()
			}
			require.Eventually(t, "it is logged", func() bool { return ms.log.has(tc.want) })
		})
	}
}

// The acceptor hangs up at a wrong secret, as one without TLS does a moment earlier.
func TestAWrongClusterSecretIsNotBlamedOnTLS(t *testing.T) {
	ms := startMember(t, byTLSPeers)
	stranger := identity(2)
	stranger.Secrets = [][]byte{[]byte("another")}
	for range 2 { // only the second closed handshake is logged
		nc := require.Value(ms.others[0].Accept())
		_ = nc.SetDeadline(time.Now().Add(patience))
		if _, err := peer.ServerHandshake(tls.Server(nc, good()), stranger); err == nil {
			t.Error("they come to terms")
		}
		nc.Close()
	}
	require.Eventually(t, "it is logged", func() bool { return ms.log.has("wrong cluster secret") })
	if ms.log.has("TLS") || ms.log.has("--peer-tls") {
		t.Error(ms.log.text())
	}
}

// A member over TLS that never reads costs a bounded amount of memory, and ends no
// later for it.
func TestAMemberOverTLSThatNeverReadsDoesNotGrowMemory(t *testing.T) {
	const limit = 1 << 20
	ms := startMember(t, func(cfg *Config) {
		byTLSPeers(cfg)
		cfg.Limits.Peer.OutboundBytes = limit
		cfg.Limits.DrainFlush = 10 * time.Millisecond
	})
	ms.acceptTLS(t, 2).hello()
	require.Eventually(t, "messages are dropped", func() bool {
		ms.want(func(f *fakeMember) {
			f.sends = append(f.sends, consensus.Send{To: 2, Message: consensus.Message{Type: consensus.MsgChunk,
				Meta: consensus.SnapshotMeta{Chunks: 1}, Data: make([]byte, consensus.MaxChunk/2)}})
		})
		return ms.metric(`ticketd_peer_dropped_messages_total{why="backed_up"}`) > "1"
	})
}

// No member connection is leaked; goleak checks the goroutines.
func TestStoppingClosesMemberConnectionsOverTLS(t *testing.T) {
	before := openFiles(t)
	ms := startMember(t, byTLSPeers)
	out, in := ms.acceptTLS(t, 2), ms.joinTLS(t, identity(3))
	out.hello()
	ms.endCloses(t, before, out, in)
}

// The last messages before a stop, such as a leadership transfer, are not lost.
func TestThreeServersOverTLS(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	c := newClusterWith(t, func(cfg *Config) { cfg.Transport.TLS = good })
	old := c.leader(-1)
	held := c.procs[old].connect(t).acquire(1, "k")
	c.fill("some", 500)
	c.end(old)
	leader := c.leader(-1)
	if got := c.procs[leader].connect(t).acquire(3, "other"); got.Op != 'A' || got.Token <= held.Token {
		t.Errorf("the new leader answers %+v, and the old one's token was %d", got, held.Token)
	}
	c.start(old)
	c.leader(-1)
	c.alike()
	for _, row := range c.links {
		for _, link := range row {
			link.Drop()
		}
	}
	c.leader(-1)
	c.fill("more", 10)
	c.alike()
}
