// Package rawclient speaks both versions of the client protocol frame by frame, for
// tests. Unlike package client it never retries, renews or follows a redirect.
package rawclient

import (
	"bufio"
	"net"
	"time"

	"ticketing/client"
	"ticketing/proto"
)

// timeout only keeps a failing test from hanging.
const timeout = 2 * time.Minute

// Conn is a connection to one server.
type Conn struct {
	net.Conn
	In      *bufio.Reader // holds what was received and not yet parsed
	Version Version
}

// New wraps a connection, and leaves the handshake to the caller.
func New(nc net.Conn, v Version) *Conn {
	_ = nc.SetDeadline(time.Now().Add(timeout))
	return &Conn{nc, bufio.NewReader(nc), v}
}

// Open does the handshake of wire 2 on nc, and closes nc if that fails.
func Open(nc net.Conn, secret string) (*Conn, error) {
	c := New(nc, V2)
	if err := client.Handshake(nc, []byte(secret)); err != nil {
		nc.Close()
		return nil, err
	}
	return c, nil
}

// Dial connects to addr over TCP and calls Open.
func Dial(addr, secret string) (*Conn, error) {
	nc, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	return Open(nc, secret)
}

// ReadReply reads one frame, which may be a keep-alive, within the current deadline.
func (c *Conn) ReadReply() (Reply, error) {
	for have := 0; ; have = c.In.Buffered() {
		if _, err := c.In.Peek(have + 1); err != nil {
			return Reply{}, err
		}
		b, _ := c.In.Peek(c.In.Buffered())
		if r, n, err := c.Version.Parse(b); n > 0 || err != nil {
			_, _ = c.In.Discard(n)
			return r, err
		}
	}
}

// Next reads one reply with a fresh deadline, skipping keep-alives.
func (c *Conn) Next() (r Reply, err error) {
	_ = c.SetReadDeadline(time.Now().Add(timeout))
	for r.Op == 0 && err == nil {
		r, err = c.ReadReply()
	}
	return r, err
}

// Ask sends a request and returns the next reply, skipping the unsolicited L that any
// election can put before it.
func (c *Conn) Ask(request []byte) (Reply, error) {
	_ = c.SetWriteDeadline(time.Now().Add(timeout))
	if _, err := c.Write(request); err != nil {
		return Reply{}, err
	}
	for {
		if r, err := c.Next(); r.Op != proto.ReplyLeader { // the same letter in wire 3
			return r, err
		}
	}
}
