package sim

import (
	"fmt"

	"ticketing/node/edge"
	"ticketing/proto"
)

const (
	// requestOverheadBytes is at least what a request takes in the log beside its key and an HTTP caller's identity.
	requestOverheadBytes = 32
	// callerBytes is at least what that identity takes.
	callerBytes = 32
)

// caller makes requests in a run with load, on a connection of its own or over HTTP.
type caller struct {
	run     *loadRun
	conn    *loadConn
	flow    *flow
	label   string
	name    string // of its secret
	address string
}

func (c *caller) String() string { return c.label }

func (r *loadRun) newCaller(kind, name string, http bool) *caller {
	id := len(r.clients) + 1
	r.clients = append(r.clients, id)
	c := &caller{run: r, name: name, address: fmt.Sprint("192.0.2.1:", id)}
	if http {
		if r.gateway == nil {
			r.gateway = r.newConn(edge.Gateway{V2: edge.V2{Detailed: true}}, edge.Client{})
		}
		c.conn = r.gateway
		c.label = fmt.Sprintf("c%d (%s of %s over HTTP)", id, kind, name)
	} else {
		c.conn = r.newConn(edge.V2{Extended: true, Detailed: true, Jobs: true}, edge.Client{Address: c.address, SecretName: name})
		c.label = fmt.Sprintf("c%d (%s of %s)", id, kind, name)
	}
	c.flow = c.conn.flowOf(name)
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
	number uint64 // later requests have higher numbers
	keys   string // separated by spaces
	token  uint64 // to renew or release; an acquire gets it with its grant
	lease  Time
	waits  bool // an acquire that waits for its key without a limit
	done   func(*loadRequest)

	// These are for job requests.
	take     int
	holderID string
	got      string // the keys of the receipt

	try      uint16
	sent     Time // when it was last sent
	position flowPosition
	answer   byte // the opcode of the response; 0 until then
}

func (q *loadRequest) succeeded() bool { return q.answer == answersTo[q.op][0] }

func (q *loadRequest) busy() bool { return q.answer == 'B' }

func (q *loadRequest) bytes() int { return q.caller.requestBytes(q.keys) }

// ignoreAnswer is for requests that only make load.
func ignoreAnswer(*loadRequest) {}

// acquire tries once for keys, which are separated by spaces.
func (c *caller) acquire(keys string, lease Time, done func(*loadRequest)) {
	c.ask(&loadRequest{op: proto.OpAcquireExtended, keys: keys, lease: lease, done: done})
}

// waitFor acquires a key, and waits for it without a limit.
func (c *caller) waitFor(key string, done func(*loadRequest)) *loadRequest {
	return c.ask(&loadRequest{op: proto.OpAcquireExtended, keys: key, lease: longLease, waits: true, done: done})
}

func (c *caller) renew(key string, token uint64, lease Time, done func(*loadRequest)) *loadRequest {
	return c.ask(&loadRequest{op: proto.OpRenew, keys: key, token: token, lease: lease, done: done})
}

func (c *caller) release(key string, token uint64, done func(*loadRequest)) {
	c.ask(&loadRequest{op: proto.OpRelease, keys: key, token: token, done: done})
}

// afterEarlierRequests calls done when the server has decided the acquires that c has sent so far. Those that have no answer
// by then are waiters. It sends a release without effect, which cannot overtake them.
func (c *caller) afterEarlierRequests(done func()) {
	c.release("nothing", c.run.staleToken(), func(*loadRequest) { done() })
}

// sendBacklog sends so many bytes of releases that have no effect.
func (c *caller) sendBacklog(bytes int) {
	key := c.run.longPrefix()
	for range bytes / c.requestBytes(key) {
		c.release(key, c.run.staleToken(), ignoreAnswer)
	}
}

func (c *caller) ask(q *loadRequest) *loadRequest {
	q.caller = c
	q.number = c.run.newNumber()
	c.conn.ask(q)
	return q
}
