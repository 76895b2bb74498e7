package backend

import (
	"context"
	"slices"
	"time"

	"ticketing/internal/api"
	"ticketing/lock"
	"ticketing/node"
)

const (
	historyLogInterval = time.Second
	// repeatsEvery is after how many intervals the new counts of repeated refusals are logged.
	repeatsEvery = 60
)

// HistoryLog copies the records of the history into the server's log. It fetches them like any
// listing, so applying a command never waits for it, and a poller costs one line a minute.
type HistoryLog struct {
	backend *Backend
	at      historyCursor
	counts  map[uint64]uint64 // by ID: of the refusals that were logged since the last repeats
}

// historyCursor is how far the history has been logged.
type historyCursor struct {
	id                uint64    // the highest
	refusals, repeats lock.Time // the end of the newest refusal: at the last visit, and at the last one for repeats
}

// historyNews is what one visit has found, newest first.
type historyNews struct {
	holds    []api.EndedLock
	refusals []api.Refusal
	next     historyCursor
	missed   uint64 // records that came and went since the visit before
}

// HistoryLog returns a log of the records that end from the server's start on. Older ones, which
// come back when the store is read, were logged by an earlier process.
func (b *Backend) HistoryLog() *HistoryLog {
	return &HistoryLog{backend: b, counts: map[uint64]uint64{}}
}

// Follow logs new records until ctx ends.
func (l *HistoryLog) Follow(ctx context.Context) {
	ticker := time.NewTicker(historyLogInterval)
	defer ticker.Stop()
	for visits := 1; ; visits++ {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		at, repeats := l.at, visits%repeatsEvery == 0
		news, err := onLoop(ctx, l.backend, func(r *Replica) historyNews { return at.news(r.Node.Table(), repeats) })
		if err == nil { // otherwise the server is stopping, and Finish logs the rest
			l.write(&news, repeats)
		}
	}
}

// Finish logs what is left. Follow must have returned, and the loop of n must have ended.
func (l *HistoryLog) Finish(n *node.Node) {
	news := l.at.news(n.Table(), true)
	l.write(&news, true)
}

// news runs on the loop.
func (c historyCursor) news(table node.TableReader, repeats bool) historyNews {
	news, found := historyNews{next: c}, uint64(0)
	isNew := func(id uint64) bool {
		if id > c.id {
			news.next.id = max(news.next.id, id)
			found++
		}
		return id > c.id
	}
	table.History("", func(e *lock.End) bool {
		if !isNew(e.ID) {
			return false
		}
		news.holds = append(news.holds, showEnd(table, e))
		return true
	})
	from := c.refusals
	if repeats {
		from = c.repeats
	}
	table.Refusals("", func(r *lock.Refused) bool {
		news.next.refusals = max(news.next.refusals, r.Ended)
		if isNew(r.ID) || repeats && r.Count > 1 && r.Ended > from {
			news.refusals = append(news.refusals, showRefusal(table, r))
		}
		return r.Ended >= from
	})
	if repeats {
		news.next.repeats = news.next.refusals
	}
	if c.id != 0 {
		news.missed = news.next.id - c.id - found
	}
	return news
}

func (l *HistoryLog) write(news *historyNews, repeats bool) {
	log, started := l.backend.cfg.Log, l.backend.started.Truncate(time.Millisecond)
	ours := func(ended time.Time) bool { return ended.IsZero() || !ended.Before(started) }
	if news.missed > 0 {
		log.Warn("history records dropped before they were logged", "records", news.missed)
	}
	for _, r := range slices.Backward(news.refusals) {
		if ours(r.EndedAt) && l.counts[r.ID] != r.Count {
			l.counts[r.ID] = r.Count
			log.JSON("history", "refusal", r)
		}
	}
	for _, e := range slices.Backward(news.holds) {
		if ours(e.EndedAt) {
			log.JSON("history", "hold", e)
		}
	}
	if l.at = news.next; repeats {
		l.counts = map[uint64]uint64{}
	}
}
