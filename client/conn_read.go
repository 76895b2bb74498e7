package client

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"time"
)

// This file decides who reads a connection's socket. Usually that is the reader's goroutine, which
// wakes the caller of each answer. For a lone caller in a tight loop, that hand-over costs more
// than all else that the client does, because Go also wakes a second thread for it. So after a
// streak of such calls the reader stands aside, and the caller reads its own answers. The reader
// comes back when there is a second call, and when no caller has begun to read for a whole loneGap.
//
// That needs TCP on Linux, with or without TLS. A caller whose context can end pays two allocations for each request,
// because context.AfterFunc must be able to interrupt its read.

// readerRole says who may read the socket.
type readerRole uint8

const (
	goroutineReads readerRole = iota
	nobodyReads               // no call is open
	callerReads               // the caller of the call that has readsAnswer set
)

// input belongs to whoever may read the socket.
type input struct {
	unparsed []byte
	frame    serverFrame // a local variable would be allocated for each frame
	answered []*call     // by the latest read
}

// read is the reader's goroutine.
func (c *conn) read() {
	streak := 0
	for {
		previous := c.lastReadAt.Load()
		answers, err := c.readOnce()
		switch {
		case err == errInterrupted: // that was meant for a caller
		case err != nil:
			return
		case answers != 1 || !c.servesLoneCallers() || time.Duration(c.lastReadAt.Load()-previous) > c.loneGap:
			streak = 0
		case streak < loneStreak:
			streak++
		case c.standAside():
			if streak = 0; !c.awaitRecall() {
				return
			}
		}
	}
}

var errInterrupted = errors.New("the read was interrupted")

// readOnce waits for bytes, and completes the calls that they answer. After any error but
// errInterrupted, the connection has ended.
func (c *conn) readOnce() (answers int, err error) {
	in := &c.input
	n, err := c.nc.Read(in.unparsed[len(in.unparsed):cap(in.unparsed)])
	switch {
	case err == nil:
	case err == io.EOF:
		err = io.ErrUnexpectedEOF
	case c.servesLoneCallers() && errors.Is(err, os.ErrDeadlineExceeded):
		_ = c.nc.SetReadDeadline(time.Time{}) // that fails only on a closed socket, and so does the next read
		if err = nil; n == 0 {                // TLS can return bytes together with the error
			return 0, errInterrupted
		}
	}
	c.lastReadAt.Store(int64(c.pool.client.now()))
	b := in.unparsed[:len(in.unparsed)+n]
	taken, fatal := c.receive(b)
	in.unparsed = b[:copy(b, b[taken:])]

	// The callers are woken only now, or they would compete with receive for mu.
	answers = len(in.answered)
	if c.crowded.Store(answers > 1); answers > 1 {
		c.expectCallers(in.answered)
	}
	for _, cl := range in.answered {
		cl.complete()
	}
	clear(in.answered)
	in.answered = in.answered[:0]
	if err = cmp.Or(fatal, err); err != nil {
		c.end(err)
	}
	return answers, err
}

// standAside leaves the socket to callers, unless a call is open.
func (c *conn) standAside() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open > 0 {
		return false
	}
	c.reader = nobodyReads
	return true
}

// awaitRecall returns when the reader's goroutine may read again, or false if the connection has ended.
func (c *conn) awaitRecall() bool {
	ticker := time.NewTicker(c.loneGap)
	defer ticker.Stop()
	var seen uint64
	for {
		select {
		case <-c.recalled:
			return true
		case <-c.ended:
			return false
		case <-ticker.C:
		}
		c.mu.Lock()
		switch {
		case c.ownReads != seen:
			seen = c.ownReads
		case c.reader == nobodyReads: // a break or an announcement would go unnoticed
			c.recallReader()
		case c.reader == callerReads: // its alarm and Close cannot wake it there
			c.interrupt()
		}
		c.mu.Unlock()
	}
}

// recallReader gives the socket back to the reader's goroutine. The caller holds mu.
func (c *conn) recallReader() {
	c.reader = goroutineReads
	signal(c.recalled)
}

// findReader sees to it that somebody reads the answer to cl, which is being queued. That is its
// own caller, if that has offered to and nobody else reads. The caller holds mu.
func (c *conn) findReader(cl *call, offered bool) {
	switch {
	case c.reader != nobodyReads: // a caller that reads recalls the goroutine when it is done
	case offered:
		c.reader, cl.readsAnswer = callerReads, true
		c.ownReads++
	default:
		c.recallReader()
	}
}

// readAnswer reads once for a caller whose call has readsAnswer set. That nearly always brings the
// answer, and otherwise the reader's goroutine goes on. It returns at once when ctx is done, and after
// two loneGaps at the latest.
func (c *conn) readAnswer(ctx context.Context) {
	if ctx.Done() != nil {
		defer context.AfterFunc(ctx, c.interrupt)()
	}
	_, _ = c.readOnce()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.reader = nobodyReads; c.open > 0 {
		c.recallReader()
	}
}
