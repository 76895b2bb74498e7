package logqueue

// bulkWriter queues lines that come in bursts, which are larger than the queue and faster than any
// reader. It uses only half of the queue, so that they never displace other lines.
// It is not safe for concurrent use; a handler of slog writes one line at a time.
type bulkWriter struct {
	out     *Writer
	stalled bool // the reader has not made room in time, and is not waited for until it has
}

// Write waits up to readerTimeout for room, and drops the line if there is none.
func (b *bulkWriter) Write(line []byte) (int, error) {
	if b.out.halfFull() && !b.stalled {
		b.out.Flush()
	}
	if b.stalled = b.out.halfFull(); b.stalled {
		b.out.dropped.Add(1)
		return len(line), nil
	}
	return b.out.Write(line)
}

func (w *Writer) halfFull() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.queued > queueBytes/2
}
