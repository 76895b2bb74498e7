package server

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"ticketing/internal/api"
)

// turnAway has a short hold of key refuse a job twice.
func (s *testServer) turnAway(key string) {
	token := s.lockCall(http.StatusOK, "/acquire?note=backup&lease=1h&key="+key).Token
	s.lockCall(http.StatusConflict, "/acquire?note=job&key="+key)
	s.lockCall(http.StatusConflict, "/acquire?note=job&key="+key)
	s.lockCall(http.StatusOK, "/release?key="+key+"&token="+token)
}

func TestTheStoryOfAKey(t *testing.T) {
	began := time.Now().Add(-time.Minute) // the dates may be off by the time that an entry takes
	s := startServing(t, inMemory())
	s.turnAway("other")
	s.turnAway("report")
	s.lockCall(http.StatusOK, "/acquire?key=report&note=next&lease=1h")

	story := getJSON[api.Story](s, "/locks/story?key=report&since=8h")
	if len(story.Holders) != 1 || len(story.Holds) != 1 || len(story.Refusals) != 1 {
		t.Fatalf("%+v", story)
	}
	holder, hold, refusal := story.Holders[0], story.Holds[0], story.Refusals[0]
	if o := refusal.Obstacle; refusal.Note != "job" || refusal.Count != 2 || refusal.Reason != "refused" || !hold.InTheWay ||
		o.Kind != api.ObstacleHolder || o.Note != "backup" || o.Token != hold.Token || !o.Since.Equal(hold.GrantedAt) {
		t.Errorf("%+v was refused because of %+v", refusal, hold)
	}
	times := []time.Time{began, story.CompleteSince.Refusals, hold.GrantedAt, refusal.AskedAt, refusal.EndedAt, hold.EndedAt, holder.GrantedAt}
	for i := 1; i < len(times); i++ {
		if times[i].Before(times[i-1]) {
			t.Errorf("time %d is out of order: %v", i, times)
		}
	}

	later := time.Now().Add(time.Hour).In(time.FixedZone("", 3600)).Format(time.RFC3339)
	for query, want := range map[string]int{"": 4, "prefix=rep": 2, "key=report&until=1h": 0, "key=report&since=" + later: 1, "limit=1": 2} {
		got := getJSON[api.Story](s, "/locks/story?"+query)
		if len(got.Holders)+len(got.Holds)+len(got.Refusals) != want || got.MoreHolds != (query == "limit=1") || got.MoreRefusals != got.MoreHolds {
			t.Errorf("%s: want %d records: %+v", query, want, got)
		}
	}
	for _, query := range []string{"since=yesterday", "until=-1h", "since=1h&until=2h"} {
		if code, body := s.get("/locks/story?" + query); code != http.StatusBadRequest {
			t.Errorf("%s: %d, %s", query, code, body)
		}
	}
}

func TestEachRecordIsLoggedOnceAlsoAcrossARestart(t *testing.T) {
	cfg := onDisk(t)
	cfg.LogHistory = true
	for _, key := range []string{"before", "after"} {
		s := startServing(t, cfg)
		s.turnAway(key)
		s.mustStop()
		var holds, count uint64
		for text := range strings.Lines(s.logged()) {
			var line struct {
				Hold    *api.EndedLock
				Refusal *api.Refusal
			}
			switch err := json.Unmarshal([]byte(text), &line); {
			case err != nil && !strings.Contains(text, "history"):
			case line.Hold != nil && line.Hold.Key == key:
				holds++
			case line.Refusal != nil && line.Refusal.Key == key && line.Refusal.Count > count:
				count = line.Refusal.Count
			default:
				t.Errorf("it logs %s", text)
			}
		}
		if holds != 1 || count != 2 {
			t.Errorf("%d holds and %d refusals in\n%s", holds, count, s.logged())
		}
	}
}
