package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"ticketing/internal/api"
	"ticketing/test/kit/cluster"
)

func getList[T any](s *process, path string) (list []T) {
	s.t.Helper()
	if _, body := s.get(path); json.Unmarshal([]byte(body), &list) != nil {
		s.t.Fatalf("%s: %s", path, body)
	}
	return list
}

// web is a member for HTTP requests only.
func (c *trio) web(n int) *process { return &process{&cluster.Server{HTTP: c.HTTP(n)}, c.t} }

func (c *trio) forceRelease(key string) {
	c.t.Helper()
	c.wait(key+" is released", func() bool {
		code, _ := c.web(c.leader()).post(releasePath(key, 0))
		return code == http.StatusOK || code == http.StatusConflict // by an earlier try
	})
}

// watch returns a function that reads a key's events until one is of a kind.
func (s *process) watch(key string) func(kind string) api.Event {
	r, err := (&http.Client{Timeout: 2 * patience}).Get("http://" + s.HTTP + "/locks/watch?key=" + key)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { r.Body.Close() })
	events := json.NewDecoder(r.Body)
	return func(kind string) api.Event {
		s.t.Helper()
		for {
			var e api.Event
			if err := events.Decode(&e); err != nil {
				s.t.Fatalf("waiting for %s: %v", kind, err)
			}
			if e.Kind == kind {
				return e
			}
		}
	}
}

func checkEnd(t *testing.T, list []api.EndedLock, token uint64, reason string, after time.Time) {
	t.Helper()
	if len(list) != 1 || list[0].Token != token || list[0].Reason != reason ||
		list[0].EndedAt.Before(after.Add(-patience)) || time.Until(list[0].EndedAt) > patience {
		t.Fatalf("want token %d %s after %v, got %+v", token, reason, after, list)
	}
}

func TestHistoryAndPlacesSurviveARestart(t *testing.T) {
	t.Parallel()
	dir, began := t.TempDir(), time.Now()
	s := serve(t, "--data-dir", dir)
	conn := s.connect()
	first := must(t)(conn.Ask(acquire(0, 1, 1, "k")))
	must(t)(conn.Ask(acquire(600, 600, 2, "k")))
	before := getList[api.EndedLock](s, "/locks/history?key=k")
	checkEnd(t, before, first.Token, "expired", began)
	if _, err := conn.Write(acquire(600, 600, 3, "k")); err != nil {
		t.Fatal(err)
	}
	s.waitFor("waiters", 1)
	s.kill()

	s = serve(t, "--data-dir", dir)
	queue, places := getList[api.Waiter](s, "/locks/waiters?key=k"), s.status().Places
	if detached := len(queue) == 1 && queue[0].Detached && places.Detached == 1; places.Kept != 1 || !detached && places.GivenUp != 1 {
		t.Errorf("queue %+v, places %+v", queue, places)
	}
	if after := getList[api.EndedLock](s, "/locks/history?key=k"); !slices.Equal(before, after) {
		t.Errorf("before the restart %+v, after it %+v", before, after)
	}
	if other := getList[api.EndedLock](s, "/locks/history?prefix=x"); len(other) > 0 {
		t.Errorf("another prefix: %+v", other)
	}
}

func TestHistorySurvivesALeaderChange(t *testing.T) {
	t.Parallel()
	c, began := servingTrio(t), time.Now()
	key, token := c.grant("k")
	c.forceRelease(key)
	old := c.leader()
	before := getList[api.EndedLock](c.web(old), "/locks/history?key="+key)
	checkEnd(t, before, token, "forced", began)
	c.must(c.Kill(old))
	c.leader()
	c.must(c.Start(old))
	for n := 1; n <= 3; n++ {
		c.awaitCaughtUp(n)
		if after := getList[api.EndedLock](c.web(n), "/locks/history?key="+key); !slices.Equal(before, after) {
			t.Errorf("node %d has %+v, want %+v", n, after, before)
		}
	}
}

func TestWatchOnAFollower(t *testing.T) {
	t.Parallel()
	c := servingTrio(t, fmt.Sprint("--election-timeout=", patientElection))
	leader := c.leader()
	follower, other := c.followers()
	next := c.web(follower).watch("k")
	if e := next(api.EventState); len(e.Holders) != 0 {
		t.Errorf("a free key: %+v", e)
	}
	first := must(t)(c.ask(leader, acquire(0, 600, 1, "k")))
	must(t)(c.ask(leader, release(first.Token, "k")))
	second := must(t)(c.ask(leader, acquire(0, 600, 2, "k")))
	granted, ended := next(api.EventGranted), next(api.EventEnded)
	if granted.Holder.Token != first.Token || ended.Holder.Token != first.Token || ended.Reason != "released" {
		t.Errorf("granted %+v, then %s %+v", granted.Holder, ended.Reason, ended.Holder)
	}
	next(api.EventGranted)

	c.must(c.Kill(other))
	c.must(c.Kill(leader))
	next(api.EventStale)
	c.wait("the follower reports the outage", func() bool {
		p := c.status(follower).Problem
		return p != nil && p.What == "2 of 3 nodes do not answer"
	})
	c.must(c.Start(other))
	if e := next(api.EventState); len(e.Holders) != 1 || e.Holders[0].Token != second.Token {
		t.Errorf("after the outage: %+v", e)
	}
}
