package loop

import (
	"slices"
	"strings"
	"sync"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/loop/transport"
	"ticketing/node"
	"ticketing/node/exchange"
)

// fakeSequencer answers each round's requests after one write, acquires with rising
// tokens. A key that begins with "wait" is never granted, and one that begins with
// "huge" a thousand times. One that begins with "bound" is bound to its connection for ever.
type fakeSequencer struct {
	transport.Sequencer // nil: a standalone server calls none of it
	mu                  sync.Mutex

	downs                    []exchange.Delivery
	view                     exchange.View
	quiet                    map[int]bool // edges that have confirmed the drain
	asked, deciding, waiting []lock.Command
	marks, bound             []lock.Conn
	seq                      uint64

	// Tests set these.
	lost  error
	stuck bool // never Idle
	wake  consensus.MonotonicTime
	// endlessRow makes each grant that is given back go to the first waiter.
	endlessRow bool

	// Tests look at these.
	token      uint64
	open, gone int
	draining   bool     // on all edges
	freed      []uint64 // undelivered grants
	log        []string // keys of all requests, in order
	largest    int      // requests in one entry
	flushed    []consensus.MonotonicTime
}

// fakeLeaseSeconds is the length of every lease, whatever was asked for.
const fakeLeaseSeconds = 30

func newFakeReplica() *fakeSequencer {
	return &fakeSequencer{
		view:  exchange.View{Ballot: consensus.Ballot{Round: 1, Node: 1}, MaxInflight: 1 << 20},
		quiet: map[int]bool{},
	}
}

func (f *fakeSequencer) AddEdge() int {
	f.downs = append(f.downs, exchange.Delivery{View: new(f.view)})
	return len(f.downs) - 1
}

func (f *fakeSequencer) Submit(edge int, up *exchange.Submission) {
	f.mu.Lock()
	defer f.mu.Unlock()
	commands, err := lock.Decode(up.Commands)
	if err != nil {
		panic(err)
	}
	for _, c := range commands {
		switch {
		case c.Op == 'G':
			f.gone++
		case c.Op == 'F':
			f.freed = append(f.freed, c.Token)
			if f.endlessRow {
				f.asked = append(f.asked, f.waiting[0])
			}
		case strings.HasPrefix(c.Key, "wait"):
			f.log, f.waiting = append(f.log, c.Key), append(f.waiting, c)
		default:
			f.log, f.asked = append(f.log, c.Key), append(f.asked, c)
		}
	}
	f.marks = append(f.marks, up.Marks...)
	f.open += up.Counts.Conns
	if up.Draining {
		f.quiet[edge] = true
		f.draining = len(f.quiet) == len(f.downs)
	}
	up.Reset()
}

func (f *fakeSequencer) Persisted(seq uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.deciding == nil || seq != f.seq {
		panic("BUG: Persisted for what is not in flight")
	}
	for _, c := range f.deciding {
		switch c.Op {
		case 'A', 'a':
			f.grant(c)
		case 'R', 'r':
			f.answer(c, lock.Released)
		case 'K':
			f.answer(c, lock.Kept)
		}
	}
	f.deciding = nil
}

func (f *fakeSequencer) grant(c lock.Command) {
	if strings.HasPrefix(c.Key, "bound") {
		f.bound = append(f.bound, c.Conn)
	}
	times := 1
	if strings.HasPrefix(c.Key, "huge") {
		times = 1000
	}
	for range times {
		f.token++
		c.Token = f.token
		f.answer(c, lock.Granted)
	}
}

func (f *fakeSequencer) answer(c lock.Command, v lock.Result) {
	f.downs[exchange.EdgeOf(c.Conn)].Add(&lock.Outcome{
		Result: v, Conn: c.Conn, Owner: c.Owner, Token: c.Token, Key: []byte(c.Key), Keys: max(1, len(c.Set)),
		LeaseSeconds: fakeLeaseSeconds,
	})
}

func (f *fakeSequencer) SilenceOf(consensus.NodeID, consensus.StoreID) (consensus.MonotonicTime, bool) {
	return 0, false
}

func (f *fakeSequencer) HasBoundLock(c lock.Conn) bool {
	return look(f, func() bool { return slices.Contains(f.bound, c) })
}

func (f *fakeSequencer) Drain() {
	f.view.Draining = true
	for i := range f.downs {
		f.downs[i].View = new(f.view)
	}
}

func (f *fakeSequencer) EndRound(now consensus.MonotonicTime, out *node.Output) {
	f.mu.Lock()
	defer f.mu.Unlock()
	*out = node.Output{Wake: f.wake, Err: f.lost, Deliveries: f.downs}
	f.flushed = append(f.flushed, now)
	if len(f.asked) > 0 && f.deciding == nil {
		f.largest = max(f.largest, len(f.asked))
		f.deciding, f.asked = f.asked, nil
		f.seq++
		out.Writes = []consensus.Write{{Seq: f.seq}}
	}
	if f.deciding != nil {
		return
	}
	for _, c := range f.marks {
		f.answer(lock.Command{Conn: c}, exchange.Settled)
	}
	f.marks = nil
	if out.Idle = f.draining && !f.stuck; out.Idle {
		for _, c := range f.waiting {
			f.answer(c, exchange.Unknown)
		}
		f.waiting = nil
	}
}

func (f *fakeSequencer) givenBack() []uint64 {
	return look(f, func() []uint64 { return slices.Clone(f.freed) })
}

func (d *fakeStore) ReadChunk(uint64, uint32) ([]byte, error) { panic("BUG: no members") }

// look returns what get reads, without a race.
func look[T any](f *fakeSequencer, get func() T) T {
	f.mu.Lock()
	defer f.mu.Unlock()
	return get()
}

func (f *fakeSequencer) keys() []string {
	return look(f, func() []string { return slices.Clone(f.log) })
}

// fakeStore remembers what was written; fail and hold change how.
type fakeStore struct {
	mu       sync.Mutex
	writes   int
	failures int
	lastSeq  uint64
	fail     error
	hold     chan struct{} // a write waits until it is closed
}

func (d *fakeStore) Write(ws []consensus.Write) error {
	d.mu.Lock()
	hold, fail := d.hold, d.fail
	d.mu.Unlock()
	if hold != nil {
		<-hold
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if fail != nil {
		d.failures++
		return fail
	}
	for i := range ws {
		if ws[i].Seq != d.lastSeq+1 {
			panic("BUG: writes out of order")
		}
		d.lastSeq = ws[i].Seq
	}
	d.writes++
	return nil
}
