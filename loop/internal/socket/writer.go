package socket

import (
	"errors"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// bufferedBytesMax is a last resort. Callers stop far below it, but TLS also writes
	// by itself, in response to the other side.
	bufferedBytesMax = 256 << 20

	// flushBytes is how much flush writes at a time, so that Buffered follows its progress.
	flushBytes = 64 << 10
)

var errOverflow = errors.New("the other side is not reading")

// Writer is a connection whose Write never blocks, so that whoever has something to
// send can do it on the spot. What the socket does not take at once is buffered, and
// written by a goroutine that lives only that long. Any goroutine may use it.
type Writer struct {
	net.Conn
	raw      syscall.RawConn
	try      func(fd uintptr) bool // tryWrite, bound once so that a Write does not allocate
	buffered atomic.Int64

	mu      sync.Mutex
	rest    []byte        // what the socket has not taken of the current Write
	queue   []byte        // what flush has yet to write
	flushed chan struct{} // closed when flush ends; nil unless it runs
	err     error
}

// NewWriter wraps a TCP connection.
func NewWriter(nc net.Conn) *Writer {
	w := &Writer{Conn: nc}
	w.raw, w.err = nc.(syscall.Conn).SyscallConn()
	w.try = w.tryWrite
	return w
}

// Buffered returns how many written bytes the socket has not taken yet.
func (w *Writer) Buffered() int { return int(w.buffered.Load()) }

// HasQueue reports whether written bytes wait on this machine: here, or in the kernel if that tells.
func (w *Writer) HasQueue() bool {
	var d Delivery
	_ = w.raw.Control(func(fd uintptr) { d, _ = DeliveryOf(int(fd)) }) // it fails only if the socket is closed
	return d.Unsent || w.Buffered() > 0
}

// Write takes all of b. After an error, reads fail too.
func (w *Writer) Write(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.rest = b
	switch {
	case w.err != nil:
	case w.flushed == nil:
		if err := w.raw.Write(w.try); err != nil {
			w.err = err
		}
	case w.Buffered() > bufferedBytesMax:
		w.err = errOverflow
		_ = w.Close()
	}
	rest := w.rest
	w.rest = nil
	if w.err != nil {
		return 0, w.err
	}
	if len(rest) > 0 {
		w.enqueue(rest)
	}
	return len(b), nil
}

func (w *Writer) tryWrite(fd uintptr) bool {
	switch n, err := syscall.Write(int(fd), w.rest); err {
	case nil:
		w.rest = w.rest[n:]
	case syscall.EAGAIN, syscall.EINTR:
	default:
		w.err = os.NewSyscallError("write", err)
	}
	return true
}

func (w *Writer) enqueue(b []byte) {
	w.queue = append(w.queue, b...)
	w.buffered.Add(int64(len(b)))
	if w.flushed == nil {
		w.flushed = make(chan struct{})
		go w.flush()
	}
}

func (w *Writer) flush() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.queue) > 0 && w.err == nil {
		b := w.queue
		w.queue = nil
		w.mu.Unlock()
		err := w.writeAll(b)
		w.mu.Lock()
		w.err = errors.Join(w.err, err)
	}
	close(w.flushed)
	w.queue, w.flushed = nil, nil
}

func (w *Writer) writeAll(b []byte) error {
	for part := range slices.Chunk(b, flushBytes) {
		if _, err := w.Conn.Write(part); err != nil {
			return err
		}
		w.buffered.Add(-int64(len(part)))
	}
	return nil
}

// CloseFlushed closes the connection when the buffer is empty, or at the deadline.
func (w *Writer) CloseFlushed(deadline time.Time) {
	w.mu.Lock()
	flushed := w.flushed
	w.mu.Unlock()
	if flushed != nil {
		select {
		case <-flushed:
		case <-time.After(time.Until(deadline)):
		}
	}
	_ = w.Close()
}
