package benchmarks

import (
	"errors"
	"fmt"
	"net"
)

// driver speaks the protocol of one kind of server. Nothing else differs between
// the targets of a comparison.
type driver interface {
	// open does on a fresh, blocking connection what comes before the load, and
	// notes in c what belongs to the connection.
	open(nc net.Conn, c *conn) error
	// acquire and release add to b the request for the pair in a slot of c.
	acquire(b []byte, c *conn, slot int) []byte
	release(b []byte, c *conn, slot int) []byte
	// parse reads the first reply of b; n is its length, 0 while it is not whole.
	// A verdict of 0 with n bytes is none: they were about something else. An
	// error is the end of the run.
	parse(b []byte, c *conn) (r reply, n int, err error)
}

// reply is what a server said to the pair in a slot.
type reply struct {
	slot    int
	verdict verdict
}

type verdict uint8

const (
	granted verdict = iota + 1
	held            // somebody else holds the key: ask again
	refused         // a cap
	released
	notHeld // the release came too late
)

// pair is one acquire and release. Its key is of fixed length, so that every
// request of a run has the same size.
type pair struct {
	state    state
	began    int64   // by the worker's clock, when the acquire was made
	token    uint64  // ticketd: of the grant; Redis: the value that we set; etcd: the stream
	pending  verdict // etcd: the response, until its stream ends
	timesOut bool    // its key is held on purpose
	key      [keyBytes]byte
}

type state uint8

const (
	idle state = iota
	acquiring
	releasing
)

const (
	keyPrefix = "bench:"
	keyBytes  = len(keyPrefix) + 16
)

const hexDigits = "0123456789abcdef"

// appendHex adds n in 16 digits.
func appendHex(b []byte, n uint64) []byte {
	for shift := 60; shift >= 0; shift -= 4 {
		b = append(b, hexDigits[n>>shift&15])
	}
	return b
}

// The names of keys, so that runs on one server don't meet: keys to be held are
// counted from 0, shared ones from sharedKeys, and the others from a random
// number above ownKeys.
const (
	sharedKeys = 1 << 62
	ownKeys    = 1 << 63
)

func (p *pair) name(n uint64) {
	appendHex(append(p.key[:0], keyPrefix...), n)
}

var (
	errStray   = errors.New("a reply matches no request")
	errNotHeld = fmt.Errorf("an acquire that should time out was granted: run with --hold %d first", TimeoutKeys)
)
