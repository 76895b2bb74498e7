package faultproxy

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"ticketing/test/kit/cluster"
)

const (
	pumpBytes  = 32 << 10 // the size of one read
	pumpPieces = 64       // how many reads a connection buffers in each direction

	// BufferBytes is the most that those reads hold.
	BufferBytes = pumpBytes * pumpPieces
)

// Link holds the faults of the traffic in one direction. The zero value passes everything. It is safe for concurrent use.
type Link struct {
	cut   atomic.Bool
	delay atomic.Int64 // a time.Duration
	conns sync.Map     // the set of *relay that the sender has dialled

	delayed, discarded, reset atomic.Int64 // see Disturbed
}

// relay is one connection through a proxy.
type relay struct {
	in, out *net.TCPConn
	silent  atomic.Bool
}

// Cut holds all bytes back, as a partition does, until it is called with false.
func (l *Link) Cut(cut bool) { l.cut.Store(cut) }

// Delay makes what is sent from now on arrive late by d.
func (l *Link) Delay(d time.Duration) { l.delay.Store(int64(d)) }

// Reset aborts the connections that the sender has dialled.
func (l *Link) Reset() {
	for r := range l.conns.Range {
		Abort(r.(*relay).in)
		Abort(r.(*relay).out)
		l.reset.Add(1)
	}
}

// Silence makes the connections that the sender has dialled pass nothing on in either direction, not even their end.
func (l *Link) Silence() {
	for r := range l.conns.Range {
		r.(*relay).silent.Store(true)
	}
}

// Disturbed counts the bytes that were delayed and discarded, and the connections that were reset.
func (l *Link) Disturbed() (delayed, discarded, reset int64) {
	return l.delayed.Load(), l.discarded.Load(), l.reset.Load()
}

// Pass waits until the link is not cut. It fails once ctx is done.
func (l *Link) Pass(ctx context.Context) bool {
	return ctx.Err() == nil && cluster.Poll(ctx, func() bool { return !l.cut.Load() }) == nil
}

// Relay forwards between an accepted connection and a dialled one, until both or ctx have ended.
// intro is what the caller has read from in already.
func Relay(ctx context.Context, there, back *Link, in, out *net.TCPConn, intro []byte) {
	defer context.AfterFunc(ctx, func() { _, _ = in.Close(), out.Close() })()
	r := &relay{in: in, out: out}
	there.conns.Store(r, nil)
	defer there.conns.Delete(r)
	if _, err := out.Write(intro); err != nil {
		return
	}
	var both sync.WaitGroup
	both.Go(func() { there.carry(ctx, r, in, out) })
	both.Go(func() { back.carry(ctx, r, out, in) })
	both.Wait()
}

// Abort ends a connection by RST.
func Abort(c *net.TCPConn) {
	_ = c.SetLinger(0) // it is closed in any case
	_ = c.Close()
}

// piece is some bytes, or the end, and when that may go on.
type piece struct {
	bytes []byte
	end   error // why src says no more; nil: it does
	due   time.Time
}

// carry hands on to dst what src says, and how it ends.
func (l *Link) carry(ctx context.Context, r *relay, src, dst *net.TCPConn) {
	pieces := make(chan piece, pumpPieces)
	var writing sync.WaitGroup
	writing.Go(func() {
		for piece := range pieces {
			if !l.release(ctx, piece, dst) {
				break
			}
		}
		for range pieces { // nobody is there to take them
		}
	})
	defer writing.Wait()
	defer close(pieces)
	b := make([]byte, pumpBytes)
	for l.Pass(ctx) {
		n, err := src.Read(b)
		if r.silent.Load() {
			if l.discarded.Add(int64(n)); err != nil {
				return
			}
			continue
		}
		delay := time.Duration(l.delay.Load())
		if delay > 0 {
			l.delayed.Add(int64(n))
		}
		due := time.Now().Add(delay)
		if n > 0 {
			pieces <- piece{bytes: bytes.Clone(b[:n]), due: due}
		}
		if err != nil {
			pieces <- piece{end: err, due: due}
			return
		}
	}
}

// release hands a piece on when it is due and the link is open. It fails if no more
// can be handed on.
func (l *Link) release(ctx context.Context, piece piece, dst *net.TCPConn) bool {
	timer := time.NewTimer(time.Until(piece.due))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
	if !l.Pass(ctx) {
		return false
	}
	switch {
	case piece.end == nil:
		_, err := dst.Write(piece.bytes)
		return err == nil // else dst says so itself, the other way
	case errors.Is(piece.end, io.EOF):
		_ = dst.CloseWrite() // likewise
	default:
		Abort(dst)
	}
	return false
}
