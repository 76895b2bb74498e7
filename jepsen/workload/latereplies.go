package workload

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"ticketing/test/model/history"
)

// After a redirect or an error, a node must not answer the connection's earlier
// requests. Third-party clients disconnect at that moment, and would never notice a late
// answer from a former leader. Our clients move on too, but keep reading the old
// connection for a while.

// listens reports whether it is known what may still arrive on an ended connection: with
// one request open, an error or a redirect was about that one. Otherwise a connection
// with an open acquire must close, or that might be granted to nobody. The caller holds
// mu, and has not cleared n.open yet.
func (n *conn) listens() bool {
	switch n.cause {
	case errMoved, errRejected:
		return len(n.open) <= 1
	case errTimeout:
		return len(n.open) == 1 && n.open[0].op.Kind != history.Acquire
	}
	return false
}

// readLateReplies is the reader's, once the connection has ended, until the node
// hangs up, or for listenTime. received is what was read and not looked at.
func (n *conn) readLateReplies(received []byte) {
	defer n.nc.Close()
	stay := context.AfterFunc(n.client.pool.stopping, func() { n.nc.Close() })
	defer stay()
	until := time.Now().Add(listenTime)
	for {
		taken, ok := n.parseLateReplies(received)
		if !ok {
			return
		}
		received = received[:copy(received, received[taken:])]
		n.nc.SetReadDeadline(until)
		got, err := n.nc.Read(received[len(received):cap(received)])
		received = received[:len(received)+got]
		if err != nil && !(errors.Is(err, os.ErrDeadlineExceeded) && time.Now().Before(until)) { // that was wakeReader
			return
		}
	}
}

// wakeReader makes a reader that waits for an answer see that the connection has
// ended.
func (n *conn) wakeReader() { n.nc.SetReadDeadline(time.Unix(1, 0)) }

// parseLateReplies looks at all whole frames of b. It fails at the first that may not be
// there.
func (n *conn) parseLateReplies(b []byte) (taken int, ok bool) {
	for {
		h, size, err := n.client.parse(b[taken:])
		switch {
		case err != nil:
			_ = n.noteUnexpected(fmt.Sprintf("%v after %v", err, n.cause))
			return taken, false
		case size == 0:
			return taken, true
		case !n.mayArrive(&h):
			_ = n.noteUnexpected(fmt.Sprintf("%v after %v", h.Reply, n.cause))
			return taken, false
		}
		taken += size
	}
}

// mayArrive reports whether h may come on a connection that is only listened to:
// news, the one answer that is owed, or the end of hope for it.
func (n *conn) mayArrive(h *serverFrame) bool {
	if h.news {
		return true
	}
	if h.end == nil && (n.owed == nil || !n.answers(h, n.owed)) {
		return false
	}
	n.owed = nil
	return true
}
