package admin

// This file bounds the memory of the answers that can be large, which are lists. They are encoded row
// by row, so a caller that reads slowly holds only the rows, and only so many callers may hold many.

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"ticketing/internal/api"
)

var errNoSlot = errors.New("too many callers are reading long lists: try again, or ask for fewer rows")

// listSlots are the largeListsMax places for answers that have more than smallListRows. It is safe
// for concurrent use.
type listSlots struct {
	mu   sync.Mutex
	used int
	// waiting is served newest first. Otherwise a crowd of callers that have stopped reading would
	// each have to time out before the next one that reads got its turn.
	waiting []chan struct{}
}

// hold calls collect, which returns its number of rows, and takes a slot if that is large. If none is free
// it calls discard, so that a waiting caller holds no rows, and collects again when it has one. Unless it
// fails, the caller must call release after writing the rows.
func (s *listSlots) hold(r *http.Request, wait time.Duration, collect func() (int, error), discard func()) (release func(), err error) {
	rows, err := collect()
	if err != nil || rows <= smallListRows {
		return func() {}, err
	}
	if turn := s.take(); turn != nil {
		discard()
		if err := s.await(r.Context(), turn, wait); err != nil {
			return nil, err
		}
		if _, err := collect(); err != nil {
			s.release()
			return nil, err
		}
	}
	conn, ok := boundedConnOf(r)
	if !ok {
		return s.release, nil
	}
	conn.slots.Store(s)
	return func() {
		conn.slots.Store(nil)
		s.release()
	}, nil
}

// take returns nil if a slot was free, or else a channel that is closed when one has been handed over.
func (s *listSlots) take() (turn chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.used < largeListsMax {
		s.used++
		return nil
	}
	turn = make(chan struct{})
	s.waiting = append(s.waiting, turn)
	return turn
}

func (s *listSlots) await(ctx context.Context, turn chan struct{}, wait time.Duration) error {
	select {
	case <-turn:
		return nil
	case <-ctx.Done():
	case <-time.After(wait):
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.Index(s.waiting, turn)
	if i < 0 {
		return nil // its turn has just come
	}
	s.waiting = slices.Delete(s.waiting, i, i+1)
	return errNoSlot
}

func (s *listSlots) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if last := len(s.waiting) - 1; last >= 0 {
		close(s.waiting[last])
		s.waiting = s.waiting[:last]
	} else {
		s.used--
	}
}

func (s *listSlots) areWanted() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.waiting) > 0
}

// serveRows answers with what collect returns within timeout.
func serveRows[T any](slots *listSlots, timeout time.Duration, collect func(context.Context, Query) (T, error), count func(T) int, write func(*bufio.Writer, T)) func(http.ResponseWriter, *http.Request, Query) {
	return func(w http.ResponseWriter, r *http.Request, q Query) {
		var answer T
		release, err := slots.hold(r, listSlotTimeout, func() (rows int, err error) {
			ctx, cancel := context.WithTimeout(r.Context(), timeout)
			defer cancel()
			answer, err = collect(ctx, q)
			return count(answer), err
		}, func() { answer = *new(T) })
		if err != nil {
			fail(w, err)
			return
		}
		defer release()
		setContentType(w, "application/json")
		out := bufio.NewWriterSize(w, listBufferBytes)
		write(out, answer)
		_ = out.WriteByte('\n')
		_ = out.Flush() // the client may have disconnected
	}
}

// listOf serves the rows that list returns.
func listOf[T any](slots *listSlots, list func(context.Context, Query) ([]T, error), timeout time.Duration) func(http.ResponseWriter, *http.Request, Query) {
	return serveRows(slots, timeout, list, func(rows []T) int { return len(rows) }, func(out *bufio.Writer, rows []T) { writeRows(out, rows, "") })
}

// writeRows writes the same text as indentedJSON(notNil(rows), indent), and stops at an error of out.
func writeRows[T any](out *bufio.Writer, rows []T, indent string) {
	if len(rows) == 0 {
		_, _ = out.WriteString("[]")
		return
	}
	inner := indent + jsonIndent
	before, between := "[\n"+inner, ",\n"+inner
	for i := range rows {
		_, _ = out.WriteString(before)
		if _, err := out.Write(indentedJSON(&rows[i], inner)); err != nil {
			return
		}
		before = between
	}
	_, _ = out.WriteString("\n" + indent + "]")
}

func storyRows(s api.Story) int { return len(s.Holders) + len(s.Holds) + len(s.Refusals) }

// writeStory encodes s with empty lists, and writes the rows in their places.
func writeStory(out *bufio.Writer, s api.Story) {
	frame := s
	frame.Holders, frame.Holds, frame.Refusals = []api.Holding{}, []api.EndedLock{}, []api.Refusal{}
	around := bytes.SplitN(indentedJSON(frame, ""), []byte("[]"), 4)
	_, _ = out.Write(around[0])
	writeRows(out, s.Holders, jsonIndent)
	_, _ = out.Write(around[1])
	writeRows(out, s.Holds, jsonIndent)
	_, _ = out.Write(around[2])
	writeRows(out, s.Refusals, jsonIndent)
	_, _ = out.Write(around[3])
}
