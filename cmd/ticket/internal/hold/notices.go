package hold

import "ticketing/cmd/ticket/internal/output"

// notices prints messages in the background, because standard error may block.
type notices struct {
	queue   chan string
	printed chan struct{}
}

func newNotices(out *output.Streams, quiet bool) notices {
	n := notices{make(chan string, 8), make(chan struct{})}
	go func() {
		defer close(n.printed)
		for text := range n.queue {
			if !quiet {
				out.Warnf("%s", text)
			}
		}
	}()
	return n
}

// warn drops text if the queue is full.
func (n notices) warn(text string) {
	select {
	case n.queue <- text:
	default:
	}
}

// flush may block, so it must come after the release.
func (n notices) flush() {
	close(n.queue)
	<-n.printed
}
