package main

import (
	"errors"
	"fmt"
	"net"
	"sync"
	"testing"

	"ticketing/test/kit/rawclient"
)

// Other products' bugs with waiters and their connections (test/repo/lint/cases_test.go), tested on
// real sockets. TestParity runs most of them.

// queue is a held key with its waiting connections, in order.
type queue struct {
	p       *scenarioRun
	key     string
	holder  *actor
	token   uint64
	lease   uint16 // of the waiters, in seconds
	waiters []*actor
}

func newQueue(p *scenarioRun, waiters int, lease uint16) *queue {
	p.Helper()
	q := &queue{p: p, key: p.key("queue"), holder: p.enter(), lease: lease}
	q.token = q.holder.acquires(long, 1, q.key)
	for i := range waiters {
		q.join(uint64(i))
	}
	return q
}

// join adds a waiter and returns once it is queued.
func (q *queue) join(owner uint64) *actor {
	q.p.Helper()
	a := q.p.enter()
	q.waiters = append(q.waiters, a)
	a.queues(600, q.lease, owner, q.key)
	return a
}

// release releases the key and expects a to get it.
func (q *queue) release(a *actor) {
	q.p.Helper()
	q.holder.releases(q.token, q.key)
	if got := a.receives(); got.Op != 'A' || got.Token <= q.token {
		q.p.Fatalf("the waiter got %+v after token %d", got, q.token)
	}
}

// reset ends a connection with RST.
func reset(c *net.TCPConn) error { return errors.Join(c.SetLinger(0), c.Close()) }

// A waiter leaves the queue however it disconnects.
func deadWaiter(p *scenarioRun) {
	q := newQueue(p, 4, long)
	for i, end := range []func(*net.TCPConn) error{(*net.TCPConn).Close, (*net.TCPConn).CloseWrite, reset} {
		if err := end(q.waiters[i].conn.Conn.(*net.TCPConn)); err != nil {
			p.Fatal(err)
		}
		p.waits(q.key, 3-i)
	}
	q.release(q.waiters[3])
}

// Half of the waiters disconnect just before their turn, and all others still get the
// key. A grant that has reached a closing socket lasts for its lease of one second (decision
// 13).
func halfOfACrowd(p *scenarioRun) {
	const crowd = 100
	q := newQueue(p, 0, long)
	for i := range crowd {
		q.lease = []uint16{long, 1}[i%2]
		q.join(uint64(i))
	}
	failed := make(chan error, crowd)
	var wg sync.WaitGroup
	for i, a := range q.waiters {
		wg.Go(func() {
			if i%2 == 1 {
				a.conn.Close()
				return
			}
			got, err := a.conn.Next()
			if err == nil && got.Op == 'A' {
				got, err = a.conn.Ask(release(got.Token, q.key))
			}
			if err != nil || got.Op != 'R' {
				failed <- fmt.Errorf("waiter %d got %+v, %w", i, got, err)
			}
		})
		if i == crowd/2 {
			q.holder.releases(q.token, q.key)
		}
	}
	wg.Wait()
	close(failed)
	for err := range failed {
		p.Error(err)
	}
	q.holder.sends(acquire(60, long, 1, q.key))
	q.holder.isGranted(1, q.key)
	p.waits(q.key, 0)
}

// Bytes sent after a waiting acquire do not hide a disconnect.
func mebibyte(p *scenarioRun) {
	q := newQueue(p, 1, long)
	flood := q.join(2).conn
	frame := release(1, q.key) // refused: no token of this key
	sent := 0
	for sent < 1<<20 {
		n, err := flood.Write(frame)
		if sent += n; err != nil {
			break // it was dropped: it does not read
		}
	}
	flood.Close()
	p.waits(q.key, 1)
	q.release(q.waiters[0])
}

// A connection that waits for two keys and holds a third leaves both queues at once.
// Its lock depends on --release-on-disconnect; own is the reply to another client's acquire of
// it.
func leavesAll(own byte) func(*scenarioRun) {
	return func(p *scenarioRun) {
		other, a := p.enter(), p.enter()
		first, second, third := p.key("first"), p.key("second"), p.key("own")
		token := other.acquires(long, 1, first)
		other.acquires(long, 1, second)
		a.acquires(long, 2, third)
		a.queues(600, long, 2, first)
		a.queues(600, long, 2, second)
		a.conn.Close()
		p.waits(first, 0)
		p.waits(second, 0)
		other.releases(token, first)
		other.acquires(long, 3, first)
		other.sends(acquire(1, long, 3, third)) // 0 may mean for ever
		if got := other.receives(); got.Op != own {
			p.Errorf("its own key: got %+v, want %c", got, own)
		}
	}
}

// A client that reconnects does not wait behind its own earlier request, and gets one
// token.
func reconnectingWaiter(p *scenarioRun) {
	const owner = 7
	q := newQueue(p, 0, long)
	q.join(owner).conn.Close()
	p.waits(q.key, 0)
	q.release(q.join(owner))
	q.holder.findsHeld(1, q.key)
}

// The holder and the leader die together. The next leader frees the key when the
// lease expires.
func TestHolderAndLeaderEndTogether(t *testing.T) {
	t.Parallel()
	c := servingTrio(t)
	leader := c.leader()
	holder, err := rawclient.Dial(c.Addrs()[leader-1], "")
	c.must(err)
	must(t)(holder.Ask(acquire(0, 1, 1, "k")))
	holder.Close()
	c.must(c.Kill(leader))
	c.settle(func() error {
		got, err := c.ask(c.leader(), acquire(60, 60, 2, "k"))
		if err == nil && got.Op != 'A' {
			err = fmt.Errorf("got %+v", got)
		}
		return err
	})
}

// The last remaining waiter gets the key at once.
func survivor(p *scenarioRun) {
	q := newQueue(p, 50, long)
	const left = 31
	for i, a := range q.waiters {
		if i != left {
			if err := reset(a.conn.Conn.(*net.TCPConn)); err != nil {
				p.Fatal(err)
			}
		}
	}
	p.waits(q.key, 1)
	q.release(q.waiters[left])
}

// No client input crashes the server.
func anything(p *scenarioRun) {
	addr := p.addr
	if p.first != "" {
		addr = p.first
	}
	connects := []func() (net.Conn, error){
		func() (net.Conn, error) { return net.Dial("tcp", addr) }, // in place of the handshake
		func() (net.Conn, error) { return rawclient.Dial(addr, "") },
	}
	whole := acquire(0, long, 1, p.key("k"))
	for op := range 256 {
		for _, rest := range [][]byte{nil, whole[1:], {'\n'}, make([]byte, 300)} {
			for _, connect := range connects {
				c, err := connect()
				if err != nil {
					p.Fatal(err)
				}
				_, _ = c.Write(append([]byte{byte(op)}, rest...))
				c.Close()
			}
		}
	}
	p.enter().acquires(long, 1, p.key("another"))
}
