package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"ticketing/test/kit/rawclient"
	"ticketing/test/model/history"
)

// Why a turn is cut short.
var (
	errStopping = errors.New("the clients are stopping")
	errUnknown  = errors.New("the outcome is unknown")
)

// client carries out one workload on one goroutine, over one connection at a
// time. To the history it is a new client, with a new number, after each request
// whose outcome stayed unknown.
type client struct {
	pool    *ClientPool
	place   int    // in ClientPool.clients
	name    string // of the workload
	work    workload
	rand    *rand.Rand
	version rawclient.Version
	roams   bool // see roam.go

	// Only the client's own goroutine looks at these.
	number     int    // in the history
	numbers    uint64 // of its requests, given out so far
	target     int    // the node to dial next
	failures   int    // to find a leader, in a row
	probes     *keyring
	httpNumber int          // in the history, for HTTP calls; 0: the next call takes a new one
	served     map[int]bool // the nodes that have answered an HTTP call since the last one failed
	inspector  *inspector   // only in the workload Inspect
	mayRelay   bool         // it roams, and the node of its last handshake accepts a request for a relay

	hangUp atomic.Pointer[context.CancelFunc] // ends the HTTP call in progress; nil: none

	mu         sync.Mutex    // taken before that of a conn
	conn       *conn         // nil: none
	reachable  chan struct{} // closed while the client may read and send
	blackholed bool
	// stuck: it has tried to send since it became blackholed.
	stuck bool
}

func newClient(pool *ClientPool, place int, name string, work workload, v rawclient.Version) *client {
	c := &client{pool: pool, place: place, name: name, work: work, version: v, reachable: make(chan struct{}), served: map[int]bool{}}
	c.rand = pool.randomness(fmt.Sprint("client ", place))
	c.probes = newKeyring(pool, fmt.Sprintf("%s-probe-%d", name, place), 1)
	c.number = int(pool.numbers.Add(1))
	c.target = 1 + c.rand.IntN(pool.cluster.Size())
	close(c.reachable)
	return c
}

// live takes turn after turn until the pool stops.
func (c *client) live() {
	for c.pool.stopping.Err() == nil {
		if c.work(c) != nil {
			_ = c.pause(afterTrouble)
		}
	}
	c.disconnect()
	if c.inspector != nil {
		c.inspector.stop()
	}
}

func (c *client) disconnect() {
	c.mu.Lock()
	n := c.conn
	c.mu.Unlock()
	if n != nil {
		n.end(errStopping)
		n.nc.Close()
	}
}

// pause lets some time go by. It fails when the pool stops.
func (c *client) pause(s span) error { return c.sleep(c.within(s)) }

func (c *client) sleep(d time.Duration) error {
	if d <= 0 {
		return nil
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-c.pool.stopping.Done():
		return errStopping
	}
}

func (c *client) within(s span) time.Duration {
	return s.least + time.Duration(c.rand.Int64N(int64(s.most-s.least)+1))
}

func (c *client) seconds(s secondsSpan) uint16 {
	return s.least + uint16(c.rand.UintN(uint(s.most-s.least)+1))
}

// percent is true with a probability of p%.
func (c *client) percent(p int) bool { return c.rand.IntN(100) < p }

// acquiring is a request for key. No two have the same owner.
func (c *client) acquiring(key string, wait, lease uint16) history.Op {
	o := history.Op{Kind: history.Acquire, Key: key, Owner: c.newNumber(), Wait: wait, Lease: c.allowed(lease)}
	if c.version == rawclient.V3 && wait > 0 {
		o.Early = int64(wire3Early)
	}
	return o
}

// allowed shortens a lease to the servers' limit.
func (c *client) allowed(lease uint16) uint16 { return min(lease, cmp.Or(c.pool.maxLease, lease)) }

// newNumber is one that no other request of the pool has.
func (c *client) newNumber() uint64 {
	c.numbers++
	return uint64(c.place+1)<<32 | c.numbers
}

// noToken is a token that is never granted.
const noToken = math.MaxUint64

func releasing(key string, token uint64) history.Op {
	return history.Op{Kind: history.Release, Key: key, Token: token}
}

func (c *client) acquire(key string, wait, lease uint16) (history.Op, error) {
	return c.ask(c.acquiring(key, wait, lease))
}

func (c *client) release(key string, token uint64) (history.Op, error) {
	return c.ask(releasing(key, token))
}

// renew renews a lease. It does nothing in wire 3, which cannot.
func (c *client) renew(key string, token uint64, lease uint16) (history.Op, error) {
	if c.version == rawclient.V3 {
		return history.Op{}, nil
	}
	return c.ask(history.Op{Kind: history.Keep, Key: key, Token: token, Lease: c.allowed(lease)})
}

// ask sends one request and waits for its answer, from whichever node leads.
func (c *client) ask(o history.Op) (history.Op, error) {
	for {
		calls, err := c.send(o)
		if err != nil {
			return o, err
		}
		answered, err := c.await(calls[0])
		if err != errMoved {
			return answered, err
		}
	}
}

// send sends requests in one piece, once there is a connection with a node that
// leads. It fails when the pool stops.
func (c *client) send(ops ...history.Op) ([]*call, error) {
	for {
		n, err := c.connection()
		if err != nil {
			return nil, err
		}
		if calls, ok := c.post(n, ops...); ok {
			return calls, nil
		}
	}
}

// await returns a request's outcome. After errMoved it had no effect; after errUnknown
// it may have had one.
func (c *client) await(cl *call) (history.Op, error) {
	select {
	case <-cl.done: // perhaps long ago, and then its time is over too
	default:
		c.waitFor(cl)
	}
	switch cl.op.Outcome {
	case history.Unknown:
		return cl.op.Op, errUnknown
	case history.Moved:
		return cl.op.Op, errMoved
	}
	return cl.op.Op, nil
}

// waitFor waits for the answer to cl. On a timeout it gives up the whole connection.
func (c *client) waitFor(cl *call) {
	patience := cl.op.WaitTime() + c.within(answerTime)
	timer := time.NewTimer(time.Until(c.pool.start.Add(time.Duration(cl.op.Call) + patience)))
	defer timer.Stop()
	select {
	case <-cl.done:
	case <-timer.C:
		cl.conn.end(errTimeout)
	case <-c.pool.over.Done():
		cl.conn.end(errStopping)
	}
	<-cl.done
}

// granted sends requests in one piece, waits for the answers to all of them, and
// returns those that were granted. It fails if one has none.
func (c *client) granted(ops ...history.Op) (granted []history.Op, err error) {
	calls, err := c.send(ops...)
	for _, cl := range calls {
		o, e := c.await(cl)
		if err = cmp.Or(err, e); o.Outcome == history.Granted {
			granted = append(granted, o)
		}
	}
	return granted, err
}

// post writes requests to n, unless n has ended or the client is black-holed.
func (c *client) post(n *conn, ops ...history.Op) ([]*call, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.blackholed {
		return nil, false
	}
	calls, frames, ok := n.expect(ops)
	if !ok {
		return nil, false
	}
	err := n.nc.SetWriteDeadline(time.Now().Add(writeTimeout))
	if err == nil {
		_, err = n.nc.Write(frames)
	}
	if err != nil {
		n.end(err)
	}
	return calls, true
}
