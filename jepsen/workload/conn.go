package workload

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"time"

	"ticketing/jepsen/record"
	"ticketing/proto"
	"ticketing/test/model/history"
)

// Why a connection ended, beside what the network says.
var (
	errKilled     = errors.New("killed")
	errTimeout    = errors.New("a time-out")
	errMoved      = errors.New("a redirect")
	errRejected   = errors.New("no leader")
	errUnexpected = errors.New("an unexpected reply")
)

// conn is one connection, after the handshake. The client writes to it, a
// goroutine of its own reads.
type conn struct {
	client *client
	id     int
	node   int
	nc     net.Conn
	// proven: a request has been answered, and so the node leads or relays. Only the client's
	// goroutine looks at this and at stayUntil.
	proven    bool
	stayUntil time.Time // of a roaming client
	last      int64     // the latest Call; no two are equal

	mu     sync.Mutex
	open   []*call // sent and not answered, in order
	leader int     // the node that leads, if this one has said that another does
	away   bool    // the node takes no more requests, and what is open will be answered
	cause  error   // why it ended; nil while it lives
	lost   bool    // it ended with an outcome unknown, or was killed
	// listening: it has ended, and what comes on it is still read (latereplies.go).
	// owed is the request whose answer may come; from then on only the reader
	// looks at it.
	listening bool
	owed      *call
	ended     chan struct{}

	relayedTo int // the leader to which the node relays the connection; 0: it does not
}

// call is one request that was sent.
type call struct {
	conn   *conn
	number uint64        // the owner of an acquire; no two requests have the same
	place  int           // in the recorder
	done   chan struct{} // closed when op is final
	op     record.Op

	asksForRelay bool
}

// expect writes requests down as sent, and returns their frames. It fails on a
// connection that has ended or takes no more.
func (n *conn) expect(ops []history.Op) (calls []*call, frames []byte, ok bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cause != nil || n.away {
		return nil, nil, false
	}
	for _, o := range ops {
		for o.Call = n.client.pool.now(); o.Call <= n.last; {
			o.Call = n.client.pool.now()
		}
		n.last = o.Call
		o.Client, o.Conn = n.client.number, n.id
		cl := &call{conn: n, number: o.Owner, done: make(chan struct{})}
		if cl.number == 0 {
			cl.number = n.client.newNumber()
		}
		cl.op = record.Op{Op: o, Workload: n.client.name, Node: n.node, RelayedTo: n.relayedTo, Wire: int(n.client.version)}
		cl.place = n.client.pool.recorder.asked(cl.op)
		n.open = append(n.open, cl)
		calls = append(calls, cl)
		if cl.asksForRelay = n.client.mayRelay && !n.proven; cl.asksForRelay {
			frames = proto.AppendRelayRequest(frames, proto.RelayRequest{Key: []byte(o.Key)})
		} else {
			frames = n.client.version.Append(frames, cl.number, &o)
		}
	}
	return calls, frames, true
}

// end marks the connection as ended, without closing the socket. Its open requests
// become unknown, except that a single one is moved after an M. Only the first cause
// counts.
func (n *conn) end(cause error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cause != nil {
		return
	}
	n.cause = cause
	outcome := history.Unknown
	if cause == errMoved && len(n.open) == 1 {
		outcome = history.Moved
	}
	n.lost = n.lost || cause == errKilled || len(n.open) > 0 && outcome == history.Unknown
	if n.listening = n.listens(); n.listening && cause == errTimeout {
		n.owed = n.open[0]
	}
	at := n.client.pool.now()
	for _, cl := range n.open {
		cl.op.Outcome = outcome
		n.settle(cl, at)
	}
	n.open = nil
	close(n.ended)
}

// settle ends a call that has its outcome. It holds mu.
func (n *conn) settle(cl *call, at int64) {
	cl.op.Return = at
	n.client.pool.recorder.settled(cl.place, cl.op)
	if cl.op.Outcome == history.Unknown || cl.op.Rejection != "" {
		n.client.pool.troubled.Add(1)
	} else if cl.op.WaitTime() == 0 {
		n.client.pool.lateness.answered(cl.op.Call, at)
	}
	close(cl.done)
}

// spent reports whether the connection is of no more use: it has ended, or
// another node leads and nothing is open here.
func (n *conn) spent() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.cause != nil || (n.away || n.leader != 0) && len(n.open) == 0
}

// leftover is a request that is open though the node takes no more; nil: there is
// none.
func (n *conn) leftover() *call {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.away && len(n.open) > 0 {
		return n.open[0]
	}
	return nil
}

// read is the reader's goroutine, until the connection has ended and there is
// nothing left to listen for.
func (n *conn) read() {
	buf := make([]byte, 0, readBufferBytes)
	for !n.hasEnded() {
		got, err := n.nc.Read(buf[len(buf):cap(buf)])
		buf = buf[:len(buf)+got]
		if !n.client.awaitReachable(n.ended) {
			break
		}
		taken, bad := n.frames(buf)
		buf = buf[:copy(buf, buf[taken:])]
		if bad == nil && !errors.Is(err, os.ErrDeadlineExceeded) { // a black hole interrupts by that
			bad = err
		}
		if bad != nil {
			n.end(bad)
		}
	}
	if n.listening {
		n.readLateReplies(buf)
	}
}

func (n *conn) hasEnded() bool {
	select {
	case <-n.ended:
		return true
	default:
		return false
	}
}

// frames takes in the whole frames that b begins with, all of which were there
// before now.
func (n *conn) frames(b []byte) (taken int, err error) {
	at := n.client.pool.now()
	n.mu.Lock()
	defer n.mu.Unlock()
	for n.cause == nil {
		h, size, err := n.client.parse(b[taken:])
		if err != nil {
			return taken, n.noteUnexpected(err.Error())
		}
		if size == 0 {
			break
		}
		taken += size
		if err := n.reply(&h, at); err != nil {
			return taken, err
		}
	}
	return taken, nil
}

// reply takes in one frame. An error ends the connection. It holds mu.
func (n *conn) reply(h *serverFrame, at int64) error {
	switch {
	case h.end == errUnexpected || h.leads == noNode:
		return n.noteUnexpected(h.String())
	case h.Op == proto.ReplyRelay:
		return n.takeRelayReply(h)
	case h.leads == cmp.Or(n.relayedTo, n.node):
		n.leader = 0
	case h.leads != 0:
		n.leader = h.leads
	}
	if h.end == errRejected {
		for _, cl := range n.open {
			cl.op.Rejection = string(h.refusal)
		}
	}
	if h.news || h.end != nil {
		return h.end
	}
	for i, cl := range n.open {
		if !n.answers(h, cl) {
			continue
		}
		n.open = append(n.open[:i:i], n.open[i+1:]...)
		h.Record(&cl.op.Op)
		cl.op.Rejection = string(h.refusal)
		cl.op.Indeterminate = h.Outcome() == history.Unknown
		n.away, n.lost = n.away || h.away, n.lost || cl.op.Indeterminate
		n.settle(cl, at)
		return nil
	}
	return n.noteUnexpected(h.String() + " matches no request")
}

func (n *conn) noteUnexpected(what string) error {
	n.client.pool.recorder.noteUnexpected(fmt.Sprintf("[%.6fs] client %d, connection %d, node %d: %s",
		float64(n.client.pool.now())/1e9, n.client.place, n.id, n.node, what))
	return errUnexpected
}

func (n *conn) answers(h *serverFrame, cl *call) bool {
	return n.client.version.Answers(h.Reply, cl.number, &cl.op.Op)
}
