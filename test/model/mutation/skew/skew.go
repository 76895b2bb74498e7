// Package skew makes the clock of a mutant ticketd drift or jump, as a file tells it.
// It is not part of the Go API.
package skew

import (
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"ticketing/consensus"
)

const pollInterval = 50 * time.Millisecond

// Follow returns base, skewed as file says: "RATE JUMP", the jump in nanoseconds. It
// polls the file until the process exits, and panics if the first read fails.
// Without a file name it returns base.
func Follow(file string, base func() consensus.MonotonicTime, log *slog.Logger) func() consensus.MonotonicTime {
	if file == "" {
		return base
	}
	current, err := read(file)
	if err != nil {
		panic(err)
	}
	c := newClock(base, current.rate) // the jump was meant for the previous process
	log.Warn("clock skew injection is enabled (testing only): leases are not reliable", "file", file, "rate", current.rate)
	go func() {
		for range time.Tick(pollInterval) {
			if next, err := read(file); err == nil && next != current {
				current = next
				c.set(next)
				log.Warn("clock skew changed", "rate", next.rate, "jump_ns", next.jump)
			}
		}
	}()
	return c.now
}

type setting struct {
	rate    float64
	jump    int64
	written time.Time // writing the same text again is another jump
}

func read(file string) (s setting, err error) {
	f, err := os.Open(file)
	if err != nil {
		return s, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return s, err
	}
	s.written = info.ModTime()
	if _, err := fmt.Fscan(f, &s.rate, &s.jump); err != nil || s.rate <= 0 || s.jump < 0 {
		return s, fmt.Errorf("%s: expected a positive rate and a forward jump in nanoseconds", file)
	}
	return s, nil
}

// clock never goes back, and is safe for concurrent use.
type clock struct {
	base func() consensus.MonotonicTime

	mu    sync.Mutex
	rate  float64
	since consensus.MonotonicTime // the base clock at the last change
	from  consensus.MonotonicTime // this clock at the last change
}

func newClock(base func() consensus.MonotonicTime, rate float64) *clock {
	now := base()
	return &clock{base: base, rate: rate, since: now, from: now}
}

func (c *clock) now() consensus.MonotonicTime {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.at(c.base())
}

func (c *clock) set(s setting) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.base()
	c.from = c.at(now) + consensus.MonotonicTime(s.jump)
	c.since, c.rate = now, s.rate
}

func (c *clock) at(base consensus.MonotonicTime) consensus.MonotonicTime {
	return c.from + consensus.MonotonicTime(float64(base-c.since)*c.rate)
}
