package sim

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ticketing/node/edge"
	"ticketing/proto"
)

// caller makes requests in a run with load, on a connection of its own or over HTTP.
type caller struct {
	run           *loadRun
	conn          *loadConn
	label         string
	name, address string
}

func (c *caller) String() string { return c.label }

func (r *loadRun) newCaller(kind, name string, http bool) *caller {
	r.clients = append(r.clients, len(r.clients)+1)
	id := len(r.clients)
	c := &caller{run: r, label: fmt.Sprintf("c%d (%s of %s)", id, kind, name), name: name, address: fmt.Sprint("192.0.2.1:", id)}
	if !http {
		c.conn = r.newConn(edge.V2{Extended: true, Detailed: true}, edge.Client{Address: c.address, SecretName: name})
		return c
	}
	if r.gateway == nil {
		r.gateway = r.newConn(edge.Gateway{V2: edge.V2{Detailed: true}}, edge.Client{})
	}
	c.conn, c.label = r.gateway, fmt.Sprintf("c%d (%s of %s over HTTP)", id, kind, name)
	return c
}

// requestBytes is at least what a request of c for a key takes in the log.
func (c *caller) requestBytes(key string) int {
	if c.conn == c.run.gateway {
		return len(key) + requestOverheadBytes + callerBytes
	}
	return len(key) + requestOverheadBytes
}

// loadRequest is a request that is repeated until it has an answer.
type loadRequest struct {
	caller *caller
	op     proto.Op
	number uint64
	keys   string
	token  uint64 // to renew or release; an acquire gets it with its grant
	lease  Time
	try    uint16
	sent   Time // when it was last sent
	ok     bool // it has succeeded
	done   func(*loadRequest)
}

// acquire tries once for keys, which are separated by spaces.
func (c *caller) acquire(keys string, lease Time, done func(*loadRequest)) *loadRequest {
	return c.ask(&loadRequest{op: proto.OpAcquireExtended, keys: keys, lease: lease, done: done})
}

func (c *caller) renew(key string, token uint64, lease Time, done func(*loadRequest)) {
	c.ask(&loadRequest{op: proto.OpRenew, keys: key, token: token, lease: lease, done: done})
}

func (c *caller) release(key string, token uint64, done func(*loadRequest)) *loadRequest {
	return c.ask(&loadRequest{op: proto.OpRelease, keys: key, token: token, done: done})
}

func (c *caller) ask(q *loadRequest) *loadRequest {
	c.run.numbers++
	q.caller, q.number = c, c.run.numbers
	id := cmp.Or(q.token, q.number) // tokens are far above the numbers
	c.conn.open[id] = append(c.conn.open[id], q)
	c.conn.send(q)
	return q
}

// loadConn is a client's connection to the leader. As in our clients, it is dialled again after a break or a
// redirect, and the unanswered requests are repeated.
type loadConn struct {
	run    *loadRun
	codec  edge.Codec
	client edge.Client
	socket *socket // nil while it looks for the leader
	// open are the unanswered requests, oldest first: acquires by their number, and the others by their token.
	open        map[uint64][]*loadRequest
	reconnected []func()
}

// socket is a loadConn from one dial until it is closed.
type socket struct {
	conn   *loadConn
	member *loadMember
	edge   *edge.Conn
	unsent []byte
}

func (r *loadRun) newConn(codec edge.Codec, client edge.Client) *loadConn {
	c := &loadConn{run: r, codec: codec, client: client, open: map[uint64][]*loadRequest{}}
	c.dial()
	return c
}

// clientDelay is the time from a client to a server, or back.
func (r *loadRun) clientDelay() Time { return r.commitTime() / 20 }

func (c *loadConn) dial() {
	m := c.run.leader()
	if m == nil {
		c.run.after(c.run.commitTime()/2, c.dial)
		return
	}
	c.socket = &socket{conn: c, member: m, edge: m.edge.Open(c.codec, c.client)}
	c.socket.edge.Context = c.socket
	var unanswered []*loadRequest
	for _, id := range slices.Sorted(maps.Keys(c.open)) {
		unanswered = append(unanswered, c.open[id]...)
	}
	for _, q := range unanswered {
		q.try++
		c.send(q)
	}
	for _, f := range c.reconnected {
		f()
	}
}

// hangUp closes the socket. The server notices that after it has received all that was sent.
func (c *loadConn) hangUp() {
	s := c.socket
	c.socket = nil
	c.run.after(c.run.clientDelay(), func() {
		s.member.edge.Close(s.edge)
		s.member.wantRound()
	})
}

func (c *loadConn) reconnect() {
	if c.socket != nil {
		c.hangUp()
		c.run.after(2*c.run.clientDelay(), c.dial)
	}
}

func (c *loadConn) send(q *loadRequest) {
	q.sent = c.run.now
	s := c.socket
	if s == nil {
		return
	}
	c.run.sent++
	if len(s.unsent) == 0 {
		c.run.after(c.run.clientDelay(), s.arrive)
	}
	if c == c.run.gateway {
		s.unsent = proto.AppendCaller(s.unsent, &proto.Caller{Address: q.caller.address, SecretName: q.caller.name})
	}
	switch lease := uint32(q.lease / millisecond); q.op {
	case proto.OpRenew:
		s.unsent = proto.AppendRenew(s.unsent, q.token, lease, []byte(q.keys))
	case proto.OpRelease:
		s.unsent = proto.AppendRelease(s.unsent, q.token, []byte(q.keys))
	default:
		s.unsent = proto.AppendAcquireExtended(s.unsent,
			&proto.Request{Owner: q.number, LeaseMillis: lease, Limit: 1, Try: q.try, Keys: []byte(q.keys)})
	}
}

func (s *socket) arrive() {
	s.member.edge.Receive(s.edge, s.unsent)
	s.unsent = s.unsent[:0]
	s.member.wantRound()
}

// respond sends the edge's new frames to the client.
func (s *socket) respond() {
	c, frames := s.conn, bytes.Clone(s.edge.Output())
	s.edge.Sent()
	c.run.trace.mixBytes(frames)
	c.run.after(c.run.clientDelay(), func() {
		var f proto.Reply
		for len(frames) > 0 && c.socket == s {
			n, ok := proto.ParseReply(frames, &f)
			if n == 0 || !ok {
				checkProtocol.failf("n%d sent a broken frame: %q", s.member.id, frames)
			}
			frames = frames[n:]
			c.receive(&f)
		}
	})
}

// answersTo are the frames that may answer a request. The first says that it has succeeded.
var answersTo = map[proto.Op]string{proto.OpAcquireExtended: "ATB", proto.OpRenew: "KN", proto.OpRelease: "RN"}

func (c *loadConn) receive(f *proto.Reply) {
	switch f.Op {
	case 'L':
		return
	case 'M', 'E':
		c.reconnect()
		return
	}
	id := cmp.Or(f.Owner, f.Token)
	open := c.open[id]
	if len(open) == 0 {
		checkProtocol.failf("the answer %c for %s fits no request", f.Op, f.Text)
	}
	q := open[0]
	c.open[id] = open[1:]
	if len(open) == 1 {
		delete(c.open, id)
	}
	answer := strings.IndexByte(answersTo[q.op], f.Op)
	if answer < 0 {
		checkRenewals.failf("%v gets %c for %s, but its oldest request with that token is %c", q.caller, f.Op, f.Text, q.op)
	}
	q.token, q.ok = f.Token, answer == 0
	q.done(q)
}
