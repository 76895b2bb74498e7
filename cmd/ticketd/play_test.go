package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"testing"
	"time"

	"ticketing/admin"
	"ticketing/proto"
	"ticketing/test/cluster"
	"ticketing/test/rawclient"
)

// stage is where stories are told.
type stage struct {
	name    string
	cluster bool
	addr    string // of the server that answers
	http    string // its HTTP side
	first   string // of a node that does not lead, to which clients come first; or empty
}

// tell tells one story. i makes its keys its own.
func (s *stage) tell(t *testing.T, i int, told story) {
	t.Run(s.name+"/"+told.name, func(t *testing.T) {
		told.tell(&play{T: t, stage: s, story: told, prefix: fmt.Sprintf("%s/%d/", s.name[:2], i)})
	})
}

// play is a story as it is told.
type play struct {
	*testing.T
	*stage
	story  story
	prefix string // of its keys
}

func (p *play) key(name string) string { return p.prefix + name }

// otherwise reports whether this is a cluster, in a story that differs there.
func (p *play) otherwise() bool {
	if p.story.differs == "" {
		panic(fmt.Sprintf("BUG: %q asks whether it is on a cluster, and differs in nothing", p.story.name))
	}
	return p.cluster
}

func (p *play) connect(addr string) *client {
	p.Helper()
	c, err := rawclient.Dial(addr, "")
	if err != nil {
		p.Fatal(err)
	}
	p.Cleanup(func() { c.Close() })
	return c
}

// waits returns when so many wait for a key that is held.
func (p *play) waits(key string, want int) {
	p.Helper()
	at := server{&cluster.Server{HTTP: p.http}, p.T}
	for end := time.Now().Add(patience); ; time.Sleep(2 * time.Millisecond) {
		_, body := at.get("/locks?prefix=" + key)
		var locks []admin.Lock
		if err := json.Unmarshal([]byte(body), &locks); err != nil {
			p.Fatalf("%q: %v", body, err)
		}
		if len(locks) == 1 && locks[0].Waiters == want {
			return
		}
		if time.Now().After(end) {
			p.Fatalf("not %d wait for %s: %s", want, key, body)
		}
	}
}

// actor is a client in a play.
type actor struct {
	p     *play
	conn  *client // to the server that answers
	first *client // to one that does not lead; nil: it is not asked
}

func (p *play) enter() *actor {
	p.Helper()
	a := &actor{p: p, conn: p.connect(p.addr)}
	if p.first != "" {
		a.first = p.connect(p.first)
	}
	return a
}

// sends sends requests at once. Where the actor comes to a node first that does
// not lead, each of them is answered by the leader's address, and sent there.
func (a *actor) sends(requests ...[]byte) {
	a.p.Helper()
	if a.first != nil {
		a.p.write(a.first, bytes.Join(requests, nil))
		a.isRedirected(len(requests))
	}
	a.p.write(a.conn, bytes.Join(requests, nil))
}

// isRedirected wants so many requests to be answered by the leader's address, if
// the actor came to another node first.
func (a *actor) isRedirected(requests int) {
	a.p.Helper()
	for range requests {
		if a.first != nil {
			a.p.expect(a.first, reply{Op: 'M', Text: a.p.addr})
		}
	}
}

// sendsBadly sends what is no request. All nodes see it in the same way.
func (a *actor) sendsBadly(frame []byte, want proto.Reason) {
	a.p.Helper()
	a.sendsAll(frame)
	a.isRefused(want)
}

// sendsAll sends bytes to all nodes that the actor is connected to.
func (a *actor) sendsAll(b []byte) {
	a.p.Helper()
	for _, c := range a.conns() {
		a.p.write(c, b)
	}
}

// isRefused wants all of them to give this reason.
func (a *actor) isRefused(want proto.Reason) {
	a.p.Helper()
	for _, c := range a.conns() {
		a.p.expect(c, reply{Op: 'E', Text: string(want)})
	}
}

func (a *actor) conns() []*client {
	if a.first == nil {
		return []*client{a.conn}
	}
	return []*client{a.first, a.conn}
}

// isClosed wants all connections of the actor to be closed by the server.
func (a *actor) isClosed() {
	a.p.Helper()
	for _, c := range a.conns() {
		if b, err := io.ReadAll(c.In); len(b) > 0 || err != nil {
			a.p.Fatalf("in place of its end came %q, %v", b, err)
		}
	}
}

// hears reads one reply.
func (a *actor) hears() reply {
	a.p.Helper()
	return must(a.p.T)(a.conn.Next())
}

// gets wants this very reply next.
func (a *actor) gets(want reply) {
	a.p.Helper()
	a.p.expect(a.conn, want)
}

// isGranted wants a grant next, and returns its token.
func (a *actor) isGranted(owner uint64, key string) (token uint64) {
	a.p.Helper()
	got := a.hears()
	if got.Token == 0 || got != (reply{Op: 'A', Token: got.Token, Owner: owner, Text: key}) {
		a.p.Fatalf("got %+v, want a grant of %s to %d", got, key, owner)
	}
	return got.Token
}

// takes acquires a key that is free.
func (a *actor) takes(lease uint16, owner uint64, key string) (token uint64) {
	a.p.Helper()
	a.sends(acquire(0, lease, owner, key))
	return a.isGranted(owner, key)
}

// queues asks for a key that is held, and returns when it is in the queue: a
// release that comes behind the acquire is answered.
func (a *actor) queues(wait, lease uint16, owner uint64, key string) {
	a.p.Helper()
	a.sends(acquire(wait, lease, owner, key), release(1, key))
	a.gets(notHeld(1, key))
}

// gives releases what it holds.
func (a *actor) gives(token uint64, key string) {
	a.p.Helper()
	a.sends(release(token, key))
	a.gets(reply{Op: 'R', Token: token, Text: key})
}

// findsHeld wants a key to be held by somebody.
func (a *actor) findsHeld(owner uint64, key string) {
	a.p.Helper()
	a.sends(acquire(0, long, owner, key))
	a.gets(timedOut(owner, key))
}

func timedOut(owner uint64, key string) reply { return reply{Op: 'T', Owner: owner, Text: key} }
func busy(owner uint64, key string) reply     { return reply{Op: 'B', Owner: owner, Text: key} }
func notHeld(token uint64, key string) reply  { return reply{Op: 'N', Token: token, Text: key} }
func kept(token uint64, key string) reply     { return reply{Op: 'K', Token: token, Text: key} }

func keep(token uint64, lease uint16, key string) []byte {
	return proto.AppendKeep(nil, token, lease, []byte(key))
}

func (p *play) write(c *client, b []byte) {
	p.Helper()
	_ = c.SetWriteDeadline(time.Now().Add(patience))
	if _, err := c.Write(b); err != nil {
		p.Fatal(err)
	}
}

func (p *play) expect(c *client, want reply) {
	p.Helper()
	if got := must(p.T)(c.Next()); got != want {
		p.Fatalf("got %+v, want %+v", got, want)
	}
}
