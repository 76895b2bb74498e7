package benchmarks

import (
	"errors"
	"fmt"
	"net"
)

// driver speaks the protocol of one kind of server. Nothing else differs between
// the targets of a comparison.
type driver interface {
	// open does the handshake on a new, blocking connection. It is called concurrently.
	open(nc net.Conn, c *conn) error
	// acquire and release add to b the request for the pair in a slot of c.
	acquire(b []byte, c *conn, slot int) []byte
	release(b []byte, c *conn, slot int) []byte
	// parse reads the first reply of b; n is its length, 0 while it is incomplete.
	// A status of 0 means that the n bytes belong to no pair. An error ends the connection,
	// and also the run unless it is a lostError or a movedError.
	parse(b []byte, c *conn) (r reply, n int, err error)
}

// reply is what a server said to the pair in a slot.
type reply struct {
	slot   int
	status status
}

type status uint8

const (
	granted status = iota + 1
	held           // somebody else holds the key: ask again
	refused        // a limit of the server was reached
	released
	notHeld // the release came too late
)

// lostError ends a connection in a way that a failure or a change of the leader explains. It is not
// known what has become of the requests that were not answered.
type lostError struct{ error }

func (e lostError) Unwrap() error { return e.error }

var (
	errStray   = errors.New("a reply matches no request")
	errNotHeld = fmt.Errorf("an acquire that should time out was granted: run with --hold %d first", TimeoutKeys)
)
