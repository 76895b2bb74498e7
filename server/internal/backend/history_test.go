package backend

import (
	"testing"

	"ticketing/internal/api"
	"ticketing/internal/credentials"
	"ticketing/lock"
	"ticketing/server/internal/admin"
)

// try asks once for keys.
func (m *memoryNode) try(keys ...string) {
	var set [][]byte
	for _, key := range keys {
		set = append(set, []byte(key))
	}
	m.submit(lock.AppendAcquireSet(nil, 0, 1, 0, 60, set))
	m.settle()
}

func TestARefusalShowsNoKeyThatTheCallerMayNotRead(t *testing.T) {
	m := newMemoryNode(t)
	m.try("theirs")
	m.try("ours", "theirs")
	if all, _ := listRefusals(m.Node, &admin.Query{Limit: 10}); len(all) != 2 || all[1].Obstacle.Key != "theirs" {
		t.Errorf("an operator sees %+v", all)
	}
	own, _ := listRefusals(m.Node, &admin.Query{Limit: 10, Caller: &credentials.Identity{Read: []string{"ours"}}})
	if len(own) != 1 || own[0].Obstacle != (api.Obstacle{Kind: api.ObstacleOtherKey}) {
		t.Errorf("a team sees %+v", own)
	}
}

func TestTheLogGetsNewRecordsAtOnceAndRepeatsOnlyWhenAsked(t *testing.T) {
	m := newMemoryNode(t)
	m.try("k")
	var at historyCursor
	for i, step := range []struct {
		refused, repeats bool
		count            uint64 // of the refusal that is found; 0: none is
	}{{true, false, 1}, {true, false, 0}, {true, false, 0}, {false, true, 3}, {false, true, 0}, {true, true, 4}} {
		if step.refused {
			m.try("k")
		}
		news, count := at.news(m.Table(), step.repeats), uint64(0)
		for _, r := range news.refusals {
			count += r.Count
		}
		if at = news.next; count != step.count || news.missed != 0 {
			t.Errorf("step %d: %+v", i, news)
		}
	}

	const many = 12_000 // more than the history keeps
	for range many {
		m.submit(lock.AppendAcquire(nil, 0, 1, 0, 0, []byte("expires")))
	}
	m.settle()
	news := at.news(m.Table(), false)
	if total := uint64(len(news.holds)) + news.missed; news.missed == 0 || total < many-1 || total > many {
		t.Errorf("%d holds are found, and %d missed", len(news.holds), news.missed)
	}
}
