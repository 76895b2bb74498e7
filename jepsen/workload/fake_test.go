package workload

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"ticketing/lock"
	"ticketing/proto"
	"ticketing/proto/wire3"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/require"
)

// fake is a cluster in this process: the real lock table behind nodes of which one
// leads, in wire 2 and wire 3. It can answer wrongly, late or not at all.
type fake struct {
	t       *testing.T
	begun   time.Time
	nodes   []net.Listener
	nodes3  []net.Listener // for wire 3
	running sync.WaitGroup
	quit    chan struct{}

	mu     sync.Mutex
	table  *lock.Table
	leader int
	conns  map[lock.Conn]*fakeConn // that live
	made   []*fakeConn             // all, by number less one
	mute   bool                    // replies are not sent, but kept
	times  map[uint64]*[2]time.Time
	double bool // the next reply is sent twice
	late   bool // the next reply comes after the one that says that there is no leader

	// Wrong grants.
	sameToken bool     // every tenth grant has the token of the one before
	granted   []uint64 // tokens
	lifo      bool     // the last of a queue is served first
	queues    map[string][]uint64
	stand     map[uint64]who // whom an owner's answer goes to, if not to itself
}

type who struct {
	conn  lock.Conn
	owner uint64
}

// fakeConn is the server's end of a connection.
type fakeConn struct {
	id       lock.Conn
	node     int
	three    bool // it speaks wire 3
	nc       net.Conn
	inflight int
	kept     []byte   // replies not sent
	owners   []uint64 // of the acquires, as they came
	ended    error
}

const fakeTick = 50 * time.Millisecond

// newFake starts nodes of which the first leads.
func newFake(t *testing.T, nodes int) *fake {
	f := &fake{
		t: t, begun: time.Now(), quit: make(chan struct{}), table: lock.New(), leader: 1,
		conns: map[lock.Conn]*fakeConn{}, times: map[uint64]*[2]time.Time{}, queues: map[string][]uint64{}, stand: map[uint64]who{},
	}
	f.table.Start(0, lock.Settings{Version: lock.Version, MaxKeys: 1 << 20, MaxWaiters: 1 << 20, MaxWaitersPerKey: 1 << 16, TokenSeed: 1000})
	for n := 1; n <= nodes; n++ {
		f.nodes, f.nodes3 = append(f.nodes, f.listen(n, false)), append(f.nodes3, f.listen(n, true))
	}
	f.running.Go(f.tick)
	t.Cleanup(f.close)
	return f
}

// listen takes a reserved port, because tests count the connections. A port that the system
// picks may have been another test's, whose clients still dial it.
func (f *fake) listen(node int, three bool) net.Listener {
	ports, err := cluster.FreePorts(1)
	if err != nil {
		f.t.Fatal(err)
	}
	ln, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", ports[0]))
	if err != nil {
		f.t.Fatal(err)
	}
	f.running.Go(func() { f.accept(node, three, ln) })
	return ln
}

func (f *fake) Size() int         { return len(f.nodes) }
func (f *fake) Addr(n int) string { return f.nodes[n-1].Addr().String() }

func (f *fake) Dial(ctx context.Context, n int) (net.Conn, error) {
	var d net.Dialer
	return d.DialContext(ctx, "tcp", f.Addr(n))
}

func (f *fake) dialHTTP(context.Context, int) (net.Conn, error) { return nil, errors.ErrUnsupported }

func (f *fake) close() {
	close(f.quit)
	for _, ln := range slices.Concat(f.nodes, f.nodes3) {
		ln.Close()
	}
	f.disconnect()
	f.running.Wait()
}

// disconnect closes all connections.
func (f *fake) disconnect() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, c := range f.conns {
		c.nc.Close()
	}
}

func (f *fake) tick() {
	ticker := time.NewTicker(fakeTick)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			f.mu.Lock()
			now := f.now()
			batch, _, _ := f.table.AppendExpires(nil, now, false, 1000, lock.ExpiresBytes)
			f.table.Apply(now, batch, f)
			f.mu.Unlock()
		case <-f.quit:
			return
		}
	}
}

func (f *fake) now() lock.Time { return lock.Time(time.Since(f.begun)) }

func (f *fake) accept(node int, three bool, ln net.Listener) {
	for {
		nc, err := ln.Accept()
		if err != nil {
			return
		}
		f.mu.Lock()
		c := &fakeConn{id: lock.Conn(len(f.made) + 1), node: node, three: three, nc: nc}
		f.made = append(f.made, c)
		f.conns[c.id] = c
		f.mu.Unlock()
		f.running.Go(func() { f.serve(c) })
	}
}

func (f *fake) serve(c *fakeConn) {
	talk := f.talk
	if c.three {
		talk = f.talk3
	}
	err := talk(c)
	c.nc.Close()
	f.mu.Lock()
	defer f.mu.Unlock()
	c.ended = cmp.Or(c.ended, err)
	delete(f.conns, c.id)
	f.table.Apply(f.now(), lock.AppendDisconnect(nil, c.id), f)
}

// hear handles a client's frames one at a time.
func (c *fakeConn) hear(frame func(in []byte) (taken int, err error)) error {
	var in []byte
	buf := make([]byte, 4096)
	for {
		n, err := c.nc.Read(buf)
		if err != nil {
			return err
		}
		in = append(in, buf[:n]...)
		for taken := -1; taken != 0; in = in[taken:] {
			if taken, err = frame(in); err != nil {
				return err
			}
		}
	}
}

func (f *fake) talk(c *fakeConn) error {
	random := bytes.Repeat([]byte{7}, proto.NonceBytes)
	if _, err := c.nc.Write(proto.AppendChallenge(nil, random)); err != nil {
		return err
	}
	shaken := false
	return c.hear(func(in []byte) (taken int, err error) {
		if !shaken {
			answer, taken, ok := proto.ParseChallengeResponse(in)
			if !ok || taken > 0 && !proto.CheckDigest(nil, random, answer) {
				return 0, errors.New("wrong digest")
			}
			shaken = taken > 0
			return taken, nil
		}
		var r proto.Request
		taken, reason := proto.ParseRequest(in, &r)
		if reason != "" {
			f.t.Errorf("a client sends a frame that is %s: %q", reason, in)
			return 0, errors.New("bad frame")
		}
		if taken > 0 {
			f.request(c, &r)
		}
		return taken, nil
	})
}

func (f *fake) request(c *fakeConn, r *proto.Request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if c.node != f.leader {
		f.reply(c, proto.AppendMoved(nil, f.Addr(f.leader)))
		return
	}
	c.inflight++
	var batch []byte
	switch r.Op {
	case proto.OpAcquire:
		f.asks(c, r.Owner, r.Key)
		batch = lock.AppendAcquire(nil, c.id, r.Owner, r.Wait, r.Lease, r.Key)
	case proto.OpRelease:
		batch = lock.AppendRelease(nil, c.id, r.Token, r.Key)
	case proto.OpKeep:
		batch = lock.AppendKeep(nil, c.id, r.Token, r.Lease, r.Key)
	}
	f.table.Apply(f.now(), batch, f)
}

// asks notes an acquire. It holds mu.
func (f *fake) asks(c *fakeConn, owner uint64, key []byte) {
	f.times[owner] = &[2]time.Time{time.Now(), {}}
	c.owners = append(c.owners, owner)
	f.queues[string(key)] = append(f.queues[string(key)], owner)
	f.stand[owner] = who{c.id, owner}
}

// Outcome answers a request. It holds mu.
func (f *fake) Outcome(o *lock.Outcome) {
	to, token, owner := o.Conn, o.Token, o.Owner
	if o.Result <= lock.Busy {
		key := string(o.Key)
		f.queues[key] = slices.DeleteFunc(f.queues[key], func(w uint64) bool { return w == o.Owner })
		if last := len(f.queues[key]) - 1; f.lifo && o.Result == lock.Granted && last >= 0 {
			other := f.queues[key][last]
			f.stand[o.Owner], f.stand[other] = f.stand[other], f.stand[o.Owner]
		}
		to, owner = f.stand[o.Owner].conn, f.stand[o.Owner].owner
		delete(f.stand, o.Owner)
		f.times[owner][1] = time.Now()
	}
	if o.Result == lock.Granted {
		if f.granted = append(f.granted, token); f.sameToken && len(f.granted)%10 == 0 {
			token = f.granted[len(f.granted)-2]
		}
	}
	c := f.conns[to]
	if c == nil {
		return
	}
	c.inflight--
	say := answer
	if c.three {
		say = answer3
	}
	f.reply(c, f.wrongly(c, owner, say(o, token, owner)))
}

// answer encodes an outcome in wire 2.
func answer(o *lock.Outcome, token, owner uint64) (b []byte) {
	switch o.Result {
	case lock.Granted:
		b = proto.AppendAcquired(nil, token, owner, o.Key)
	case lock.TimedOut:
		b = proto.AppendTimedOut(nil, owner, o.Key)
	case lock.Busy:
		b = proto.AppendBusy(nil, owner, o.Key)
	case lock.Released:
		b = proto.AppendReleased(nil, token, o.Key)
	case lock.Kept:
		b = proto.AppendKept(nil, token, o.Key)
	case lock.NotHeld:
		b = proto.AppendNotHeld(nil, token, o.Key)
	}
	return b
}

// wrongly is what is sent instead of an answer. It holds mu.
func (f *fake) wrongly(c *fakeConn, owner uint64, b []byte) []byte {
	if f.double {
		b = append(b, b...)
		f.double = false
	}
	if f.late {
		open := proto.AppendError(nil, proto.NoLeader)
		if c.three {
			open = wire3.AppendIndeterminate(nil, owner)
		}
		b = append(open, b...)
		f.late = false
	}
	return b
}

// reply requires mu. It ignores errors, because the client may have disconnected.
func (f *fake) reply(c *fakeConn, b []byte) {
	if c.kept = append(c.kept, b...); !f.mute {
		if _, err := c.nc.Write(c.kept); errors.Is(err, syscall.ECONNRESET) {
			c.ended = err // who hears of a reset first is the only one
		}
		c.kept = nil
	}
}

// muted makes the fake keep its replies, or lets them go.
func (f *fake) muted(on bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mute = on; on {
		return
	}
	for _, c := range f.conns {
		f.reply(c, nil)
	}
}

// lead lets another node lead, at a moment when no client waits for an answer.
func (f *fake) lead(node int) {
	require.Eventually(f.t, "nothing is in flight", func() bool {
		f.mu.Lock()
		defer f.mu.Unlock()
		for _, c := range f.conns {
			if c.inflight > 0 {
				return false
			}
		}
		f.leader = node
		for _, c := range f.conns {
			news := proto.AppendLeader(nil, f.Addr(node))
			if c.three {
				news = wire3.AppendLeader(nil, uint8(node-1))
			}
			f.reply(c, news)
		}
		return true
	})
}

// look runs a look at the fake's insides.
func (f *fake) look(at func() bool) func() bool {
	return func() bool {
		f.mu.Lock()
		defer f.mu.Unlock()
		return at()
	}
}
