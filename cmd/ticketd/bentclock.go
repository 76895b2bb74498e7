package main

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"time"

	"ticketing/consensus"
	"ticketing/loop"
)

// bentClockLook is how often the file of a bent clock is read.
const bentClockLook = 50 * time.Millisecond

// clock is what the server goes by: the machine's monotonic clock, but with
// --bent-clock, for tests that show what becomes of clocks that are wrong.
func (f *serveFlags) clock(log *slog.Logger) (func() consensus.Mono, error) {
	if f.BentClock == "" {
		return loop.BootClock, nil
	}
	bent := loop.NewBentClock(loop.BootClock)
	how, err := readBend(f.BentClock)
	if err != nil {
		return nil, err
	}
	bent.Bend(how.rate, 0) // the jump was one of the process before
	log.Warn("clock skew injection is enabled (testing only): leases are not reliable", "file", f.BentClock, "rate", how.rate)
	go follow(f.BentClock, how, bent, log)
	return bent.Now, nil
}

// bend is how a clock is to run: RATE JUMP, the latter in nanoseconds.
type bend struct {
	rate    float64
	jump    int64
	written time.Time // the same once more is another jump
}

func readBend(file string) (b bend, err error) {
	f, err := os.Open(file)
	if err != nil {
		return b, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return b, err
	}
	b.written = info.ModTime()
	text, err := io.ReadAll(f)
	if err != nil {
		return b, err
	}
	if n, err := fmt.Sscan(string(text), &b.rate, &b.jump); n != 2 || b.rate <= 0 || b.jump < 0 {
		return b, fmt.Errorf("%s: expected a positive rate and a jump ahead in nanoseconds, not %q (%v)", file, text, err)
	}
	return b, nil
}

// follow bends the clock whenever its file says something else, until the process
// ends.
func follow(file string, now bend, clock *loop.BentClock, log *slog.Logger) {
	for range time.Tick(bentClockLook) {
		next, err := readBend(file)
		if err != nil || next == now {
			continue // it is being replaced
		}
		now = next
		clock.Bend(now.rate, now.jump)
		log.Warn("clock skew changed", "rate", now.rate, "jump_ns", now.jump)
	}
}
