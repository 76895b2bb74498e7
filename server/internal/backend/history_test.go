package backend

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"ticketing/internal/api"
	"ticketing/internal/credentials"
	"ticketing/lock"
	"ticketing/server/internal/admin"
	"ticketing/test/kit/require"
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

// askAsJob asks for take of keys, with a holder ID unless that is empty.
func (m *memoryNode) askAsJob(holderID string, waitMillis uint32, take int, keys ...string) {
	m.requests++
	r := lock.Request{Number: m.requests, WaitMillis: waitMillis, LeaseMillis: 600_000, Limit: 1, Take: take}
	if holderID != "" {
		r.Holder = lock.HashHolder("", []byte(holderID))
	}
	for _, key := range keys {
		r.Keys = append(r.Keys, []byte(key))
	}
	m.submit(lock.AppendRequest(nil, 0, &r))
	m.settle()
}

// Scripts may compare whole records, so the two fields must be missing wherever they do not apply.
func TestOnlyTheRecordsOfJobsAndPoolsSaySo(t *testing.T) {
	for _, c := range []struct {
		holder, asker string // their holder IDs
		take          int
		wantOfHolder  string
		wantOfAsker   string
	}{
		{"", "", 3, "", ""},
		{"pr-12", "", 2, `"has_holder_id":true`, `"take":2`},
		{"", "pr-13", 3, "", `"has_holder_id":true`},
		{"pr-12", "pr-13", 2, `"has_holder_id":true`, `"take":2 "has_holder_id":true`},
	} {
		m := newMemoryNode(t)
		query := admin.Query{Key: "a", Limit: 1}
		want := func(fields string, record any) {
			t.Helper()
			encoded := string(require.Value(json.Marshal(record)))
			if got := strings.Join(jobFields.FindAllString(encoded, -1), " "); got != fields || !strings.HasPrefix(encoded, "[{") {
				t.Errorf("%+v: want %q in %s", c, fields, encoded)
			}
		}
		m.askAsJob(c.holder, 0, 2, "a", "b")
		m.askAsJob(c.asker, 0, c.take, "a", "b", "c")
		m.askAsJob(c.asker, 60_000, c.take, "a", "b", "c")
		holders, _ := listHolding(m.Node, &query)
		want(c.wantOfHolder, holders)
		want(c.wantOfAsker, listWaiters(m.Node, &query))

		m.submit(lock.AppendRelease(nil, 0, holders[0].Token, []byte("a")))
		m.settle()
		logged := historyCursor{}.news(m.Table(), false)
		want(c.wantOfHolder, logged.holds[:1])
		want(c.wantOfAsker, logged.refusals[:1])
	}
}

var jobFields = regexp.MustCompile(`"(take|has_holder_id)":\w+`)
