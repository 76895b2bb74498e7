package loop

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"ticketing/proto"
	"ticketing/proto/wire3"
	"ticketing/test/kit/rawclient"
	"ticketing/test/kit/require"
)

// withWire3 enables wire 3, as the third member.
func withWire3(cfg *Config) {
	cfg.Wire3 = &Wire3{
		Listen: "127.0.0.1:0", Mode: wire3.Cluster, Slot: 2,
		Fingerprint: wire3.Fingerprint{1, 2, 3},
	}
}

// client3 is the raw side of a test in wire 3.
type client3 struct {
	*client
	hello wire3.Hello
}

func (ts *testServer) dial3(t *testing.T) *client3 {
	t.Helper()
	nc, err := net.Dial("tcp", ts.AddrWire3().String())
	if err != nil {
		t.Fatal(err)
	}
	return ts.adopt3(t, nc)
}

func (ts *testServer) adopt3(t *testing.T, nc net.Conn) *client3 {
	c := ts.adopt(t, nc)
	c.Version = rawclient.V3
	return &client3{client: c}
}

// digest reads the hello and returns the answer to it.
func (c *client3) digest(secret string) []byte {
	c.t.Helper()
	b := make([]byte, wire3.HelloBytes)
	if _, err := io.ReadFull(c.In, b); err != nil {
		c.t.Fatalf("no hello: %v", err)
	}
	if n, ok := wire3.ParseHello(b, &c.hello); n != len(b) || !ok || c.hello.Mode != wire3.Cluster || c.hello.Slot != 2 {
		c.t.Fatalf("not our hello: %x", b)
	}
	d := wire3.Digest([]byte(secret), &wire3.Fingerprint{1, 2, 3}, &c.hello)
	return d[:]
}

// connect3 returns a client that was accepted.
func (ts *testServer) connect3(t *testing.T) *client3 {
	t.Helper()
	c := ts.dial3(t)
	c.write(c.digest(""))
	c.welcome()
	return c
}

func (c *client3) welcome() {
	c.t.Helper()
	if b, err := c.In.ReadByte(); err != nil || b != wire3.Accepted {
		c.t.Fatalf("let in with %d, %v", b, err)
	}
}

func acquire3(id uint64, keys ...string) []byte {
	if len(keys) == 1 {
		return wire3.AppendAcquire(nil, id, 1, 1, []byte(keys[0]))
	}
	var set [][]byte
	for _, key := range keys {
		set = append(set, []byte(key))
	}
	return wire3.AppendAcquireSet(nil, id, 1, 1, set)
}

func (c *client3) mustAcquire3(id uint64, keys ...string) {
	c.t.Helper()
	c.write(acquire3(id, keys...))
	if got := c.next(); got.ID != id || got.Token == 0 {
		c.t.Fatalf("got %+v", got)
	}
}

// One server speaks both protocol versions, each with and without TLS.
func TestClientsOfBothProtocolVersions(t *testing.T) {
	ts := start(t, func(cfg *Config) {
		withTLS(cfg)
		withWire3(cfg)
		cfg.Wire3.ListenTLS = "127.0.0.1:0"
	})
	raw, err := net.Dial("tcp", ts.AddrWire3TLS().String())
	if err != nil {
		t.Fatal(err)
	}
	secure := ts.adopt3(t, tls.Client(raw, &tls.Config{InsecureSkipVerify: true}))
	secure.write(secure.digest(""))
	secure.welcome()
	two, twoTLS, three := ts.connect(t), ts.connectTLS(t), ts.connect3(t)
	for i := range uint64(50) {
		for _, c := range []*client{two, twoTLS} {
			if got := c.acquire(i, "k"); got.Op != 'A' || got.Owner != i {
				t.Fatalf("got %+v", got)
			}
		}
		for _, c := range []*client3{three, secure} {
			c.mustAcquire3(2*i+1, "k")
			c.mustAcquire3(2*i+2, "k", "l")
		}
	}
	for _, c := range []io.Closer{two, twoTLS, three, secure} {
		c.Close()
	}
	require.Eventually(t, "all have ended", func() bool { return ts.gate.conns.Load() == 0 && ts.goneCount() == 4 })
}

// Any of several secrets is accepted. Only a wrong digest gets the byte 0, after which
// clients never reconnect.
func TestSecretsMustMatchOnWire3(t *testing.T) {
	for _, tc := range []struct {
		name   string
		server []string
		client string
		change func(*client3, []byte) []byte
		ok     bool
		logged string
	}{
		{name: "no secret", ok: true},
		{name: "the secret", server: []string{"old", "new"}, client: "new", ok: true},
		{name: "a secret too many", client: "s", logged: showsSomeOrOther},
		{name: "none", server: []string{"s"}, logged: showsNone},
		{name: "another", server: []string{"s"}, client: "t", logged: showsAnotherOrOther},
		{name: "another, whose digest begins like TLS", server: []string{"s"}, logged: showsAnotherOrOther, change: func(_ *client3, d []byte) []byte {
			d[0] = 0x16
			return d
		}},
		{name: "means a standalone server", logged: meansSingle, change: func(c *client3, _ []byte) []byte {
			f := wire3.SingleFingerprint()
			d := wire3.Digest(nil, &f, &c.hello)
			return d[:]
		}},
		{name: "means another slot", logged: showsSomeOrOther, change: func(c *client3, _ []byte) []byte {
			c.hello.Slot = 1
			d := wire3.Digest(nil, &wire3.Fingerprint{1, 2, 3}, &c.hello)
			return d[:]
		}},
		{name: "speaks wire 2", logged: speaksWire2, change: func(c *client3, _ []byte) []byte {
			return answer("", []byte("AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"))
		}},
		{name: "is a browser", logged: speaksHTTP, change: func(*client3, []byte) []byte {
			return []byte("GET / HTTP/1.1\r\nHost: locks.example.net\r\n\r\n")
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			ts := start(t, func(cfg *Config) {
				withWire3(cfg)
				cfg.Limits.AuthFailureDelay = time.Millisecond
				cfg.Secrets = secrets(tc.server...)
			})
			other := ts.dial3(t)
			c := ts.dial3(t)
			digest := c.digest(tc.client)
			if tc.change != nil {
				digest = tc.change(c, digest)
			}
			c.write(append(digest, acquire3(1, "k")...))
			if tc.ok {
				c.welcome()
				if got := c.next(); got.Op != wire3.ReplyAcquired || got.ID != 1 {
					t.Fatalf("got %+v", got)
				}
				return
			}
			if got := c.rest(); got != string([]byte{wire3.Refused}) {
				t.Fatalf("got %q", got)
			}
			if n := len(ts.fake.keys()); n != 0 {
				t.Fatalf("%d requests of an unauthenticated client were accepted", n)
			}
			require.Eventually(t, "it is logged", func() bool { return ts.log.has(tc.logged) })
			if len(tc.server) == 0 { // the others notice nothing
				other.write(other.digest(""))
				other.welcome()
				other.mustAcquire3(1, "k")
			}
		})
	}
}

// Clients reconnect after a silent close, so temporary rejections send nothing.
func TestTemporaryRejectionsOnWire3AreSilent(t *testing.T) {
	t.Run("no room", func(t *testing.T) {
		ts := start(t, func(cfg *Config) { withWire3(cfg); cfg.MaxConns = 1 })
		ts.connect3(t)
		if got := ts.dial3(t).rest(); got != "" {
			t.Errorf("got %q", got)
		}
	})
	t.Run("too late", func(t *testing.T) {
		clock := newTestClock()
		ts := start(t, func(cfg *Config) { withWire3(cfg); cfg.Clock = clock.read })
		c := ts.dial3(t)
		c.write(c.digest("")[:wire3.DigestBytes-1])
		require.Eventually(t, "it is known", func() bool { return ts.gate.conns.Load() == 1 })
		ts.pass(t, clock, DefaultLimits().Handshake)
		if got, _ := io.ReadAll(c.In); len(got) > 0 { // the end is a reset, perhaps
			t.Errorf("got %q", got)
		}
	})
	t.Run("shutting down", func(t *testing.T) {
		ts := start(t, withWire3)
		look(ts.fake, func() int { ts.fake.stuck = true; return 0 })
		ts.Drain(0)
		if got := ts.dial3(t).rest(); got != "" {
			t.Errorf("got %q", got)
		}
		look(ts.fake, func() int { ts.fake.stuck = false; return 0 })
		ts.driver.request()
	})
}

func TestDigestOnWire3MayComeInPieces(t *testing.T) {
	ts := start(t, withWire3)
	c := ts.dial3(t)
	b := append(c.digest(""), acquire3(7, "k")...)
	for i := range b {
		c.write(b[i : i+1])
	}
	c.welcome()
	if got := c.next(); got.ID != 7 {
		t.Errorf("got %+v", got)
	}
}

// A wire 3 client on the wire 2 port sees no valid hello, and what it sends is rejected.
func TestWire3OnThePortOfWire2(t *testing.T) {
	ts := start(t, func(cfg *Config) { cfg.Limits.AuthFailureDelay = time.Millisecond })
	c := ts.dial(t)
	var h wire3.Hello
	line := append([]byte("sha256 "), c.nonce()...)
	if _, ok := wire3.ParseHello(line, &h); ok {
		t.Fatal("a challenge looks like a hello")
	}
	d := wire3.Digest(nil, &wire3.Fingerprint{}, &h)
	c.write(bytes.Repeat(d[:], 3))
	if got := c.rest(); got != "Eauth_failed\n" {
		t.Errorf("got %q", got)
	}
	if got := ts.connect(t).acquire(1, "k"); got.Op != 'A' {
		t.Errorf("another client got %+v", got)
	}
}

// There are no keep-alives in wire 3, and nobody is closed for being silent.
func TestWire3SendsNoKeepAlives(t *testing.T) {
	clock := newTestClock()
	ts := start(t, func(cfg *Config) { withWire3(cfg); cfg.Clock = clock.read })
	c := ts.connect3(t)
	for range 10 {
		ts.pass(t, clock, time.Hour)
	}
	c.mustAcquire3(1, "k")
}

// A client that never reads is dropped, and just what was not
// handed over comes back.
func TestSlowReaderOnWire3IsDropped(t *testing.T) {
	for _, useTLS := range []bool{false, true} {
		t.Run(fmt.Sprint("over TLS: ", useTLS), func(t *testing.T) {
			ts := start(t, func(cfg *Config) {
				withWire3(cfg)
				cfg.Limits.OutboundBytes = 64 << 10
				if useTLS {
					cfg.TLS, cfg.Wire3.ListenTLS = serverTLS, "127.0.0.1:0"
				}
			})
			c := ts.dialEither3(t, useTLS)
			c.write(c.digest(""))
			c.welcome()
			for id := uint64(1); ts.goneCount() == 0; id++ {
				asked := len(ts.fake.keys())
				if _, err := c.Write(acquire3(id, hugeKey)); err != nil {
					break
				}
				require.Eventually(t, "the request is taken in, or the client dropped", func() bool {
					return len(ts.fake.keys()) > asked || ts.goneCount() > 0
				})
			}
			require.Eventually(t, "it is dropped", func() bool { return ts.goneCount() == 1 })
			got, _ := io.ReadAll(c.In) // ends in a reset, perhaps
			seen := tokens3(t, got)
			back := ts.fake.givenBack()
			if last := seen[len(seen)-1]; last >= back[0] {
				t.Fatalf("released from token %d, and the client read up to %d", back[0], last)
			}
		})
	}
}

func (ts *testServer) dialEither3(t *testing.T, useTLS bool) *client3 {
	t.Helper()
	if !useTLS {
		return ts.dial3(t)
	}
	raw, err := net.Dial("tcp", ts.AddrWire3TLS().String())
	if err != nil {
		t.Fatal(err)
	}
	return ts.adopt3(t, tls.Client(raw, &tls.Config{InsecureSkipVerify: true}))
}

// tokens3 is tokens in wire 3.
func tokens3(t *testing.T, b []byte) (list []uint64) {
	t.Helper()
	var r wire3.Reply
	for {
		used, ok := wire3.ParseReply(b, &r)
		if !ok {
			t.Fatalf("not a reply: %q", b[:min(len(b), 40)])
		}
		if used == 0 {
			return list
		}
		list = append(list, r.Token)
		b = b[used:]
	}
}

// docs/internals/SPEC.md D22 in wire 3.
func TestDrainOnWire3(t *testing.T) {
	store := &fakeStore{}
	ts := start(t, func(cfg *Config) { withWire3(cfg); cfg.Store = store })
	t.Cleanup(store.release)
	waiting, late, inFlight := ts.connect3(t), ts.connect3(t), ts.connect3(t)
	waiting.write(acquire3(1, "wait"))
	late.mustAcquire3(1, "before")
	require.Eventually(t, "it waits", func() bool { return len(ts.fake.keys()) == 2 })
	store.holdUp()
	inFlight.write(acquire3(3, "k", "l"))
	require.Eventually(t, "it is in flight", func() bool { return len(ts.fake.keys()) == 3 })
	ts.Drain(0)
	require.Eventually(t, "the replica drains", func() bool { return look(ts.fake, func() bool { return ts.fake.draining }) })
	late.write(acquire3(4, "late"))
	if got := late.next(); got.Op != wire3.ReplyError || got.Code != wire3.NotActive {
		t.Errorf("got %+v", got)
	}
	store.release()
	if got := inFlight.next(); got.Op != wire3.ReplyAcquiredSet || got.ID != 3 {
		t.Errorf("what was in flight got %+v", got)
	}
	if got := waiting.next(); got.Op != wire3.ReplyIndeterminate || got.ID != 1 {
		t.Errorf("the waiter got %+v", got)
	}
	<-ts.Done()
	if err := ts.Err(); err != nil {
		t.Error(err)
	}
}

// The two handshakes can't be taken for each other by their first bytes.
func TestWire2ChallengeAndWire3HelloCannotBeConfused(t *testing.T) {
	var h wire3.Hello
	if _, ok := wire3.ParseHello([]byte("s"), &h); ok {
		t.Error("a wire 3 client would wait for more")
	}
	var ch proto.Challenge
	hello := wire3.AppendHello(nil, &wire3.Hello{Mode: wire3.Single, Slot: wire3.NoSlot})
	if n, ok := proto.ParseChallenge(hello, &ch); ok && n > 0 {
		t.Errorf("a wire 2 client takes a hello for %+v", ch)
	}
}
