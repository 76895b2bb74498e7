package logqueue

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	queueBytes    = 1 << 20     // of lines that wait for the reader
	readerTimeout = time.Second // for an audit line, and for the last lines before exit
)

var errStalled = errors.New("standard error is not being read")

// Writer keeps a stalled reader of standard error from blocking the server.
// It is safe for concurrent use.
type Writer struct {
	// dropNotice formats the line that reports dropped lines. Set it before the
	// first Write, or leave it nil for no such line.
	dropNotice func(lines uint64) []byte
	dropped    atomic.Uint64

	busy     chan struct{} // a lock with a timeout, for the next three fields
	out      io.Writer
	torn     bool   // a failed write left a line unfinished
	reported uint64 // of the dropped lines

	mu     sync.Mutex
	queue  [][]byte
	queued int           // bytes in queue
	kept   []byte        // lines that are never dropped; they overtake the queue
	idle   chan struct{} // closed when drain returns; nil while it is not running
}

// NewWriter returns a Writer to out. It has a goroutine only while lines are queued.
func NewWriter(out io.Writer) *Writer {
	return &Writer{out: out, busy: make(chan struct{}, 1)}
}

// Write queues one line. A full queue drops its oldest lines, because the newest
// may say why the process exits.
func (w *Writer) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.queue = append(w.queue, bytes.Clone(line))
	for w.queued += len(line); w.queued > queueBytes; {
		w.pop()
		w.dropped.Add(1)
	}
	w.startDrain()
	return len(line), nil
}

// keep queues a line that is never dropped. To bound memory, it is only for
// follow-ups to lines that writeNow has written.
func (w *Writer) keep(line []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.kept = append(w.kept, line...)
	w.startDrain()
}

func (w *Writer) pop() (line []byte) {
	if len(w.queue) > 0 {
		line, w.queue[0] = w.queue[0], nil
		w.queue, w.queued = w.queue[1:], w.queued-len(line)
	}
	return line
}

func (w *Writer) startDrain() {
	if w.idle == nil {
		w.idle = make(chan struct{})
		go w.drain()
	}
}

func (w *Writer) drain() {
	w.mu.Lock()
	defer w.mu.Unlock()
	// After a failure, kept lines wait for the next line instead of spinning.
	for ok := true; len(w.queue) > 0 || ok && len(w.kept) > 0; {
		kept, line := w.kept, w.pop()
		w.mu.Unlock()
		w.busy <- struct{}{}
		_, err := w.emit(kept, line)
		<-w.busy
		w.mu.Lock()
		if ok = err == nil; ok {
			w.kept = w.kept[len(kept):]
		} else if line != nil {
			w.dropped.Add(1)
		}
	}
	close(w.idle)
	w.idle = nil
}

// emit writes lines, after a notice if any were dropped. The caller holds busy.
func (w *Writer) emit(lines ...[]byte) (int, error) {
	var text []byte
	if w.torn {
		text = append(text, '\n')
	}
	dropped := w.dropped.Load()
	if dropped > w.reported && w.dropNotice != nil {
		text = append(text, w.dropNotice(dropped-w.reported)...)
	}
	text = append(text, bytes.Join(lines, nil)...)
	n, err := w.out.Write(text)
	if n > 0 {
		w.torn = text[n-1] != '\n'
	}
	if err == nil {
		w.reported = dropped
	}
	return n, err
}

// writeNow writes a line ahead of the queue, or fails within readerTimeout. A write
// cannot be cancelled, so it starts only once there is room. If it blocks or breaks
// off even so (a hung or full disk, a pipe shared with another process), started
// reports that the line may appear despite the error.
func (w *Writer) writeNow(line []byte) (started bool, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), readerTimeout)
	defer cancel()
	select {
	case w.busy <- struct{}{}:
	case <-ctx.Done():
		return false, errStalled
	}
	if f, isFile := w.out.(*os.File); isFile && !awaitRoom(ctx, f) {
		<-w.busy
		return false, errStalled
	}
	var n int
	done := make(chan error, 1)
	go func() {
		var err error
		n, err = w.emit(line)
		<-w.busy
		done <- err
	}()
	select {
	case err := <-done:
		return n > 0, err
	case <-ctx.Done():
		return true, errStalled
	}
}

// awaitRoom reports whether a write to f would return at once, before ctx ends.
func awaitRoom(ctx context.Context, f *os.File) bool {
	const pollMillis = 10
	fds := []unix.PollFd{{Fd: int32(f.Fd()), Events: unix.POLLOUT}}
	for ctx.Err() == nil {
		if n, _ := unix.Poll(fds, pollMillis); n > 0 {
			return true
		}
	}
	return false
}

// Flush waits up to readerTimeout for the queued lines.
func (w *Writer) Flush() {
	w.mu.Lock()
	w.startDrain()
	idle := w.idle
	w.mu.Unlock()
	select {
	case <-idle:
	case <-time.After(readerTimeout):
	}
}
