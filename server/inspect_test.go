package server

import (
	"net/http"
	"strings"
	"testing"

	"ticketing/internal/api"
	"ticketing/proto"
)

func TestInspectIsServedAndCounted(t *testing.T) {
	s := startServing(t, inMemory())
	s.lockCall(http.StatusOK, "/acquire?key=job&lease=10m")
	c := s.connect()
	for key, holders := range map[string]int{"job": 1, "other": 0} {
		if r := must(t)(c.Ask(proto.AppendInspect(nil, 7, []byte(key)))); !r.Inspected() || r.Owner != 7 || r.Text != key || r.Holders != holders {
			t.Errorf("%s: %v, with %d holders", key, r, r.Holders)
		}
	}
	if _, metrics := s.get("/metrics"); !strings.Contains(metrics, "\nticketd_inspects_total 2\n") {
		t.Errorf("they are not counted:\n%s", metrics)
	}
}

func TestAStandaloneServerListsNoExpiredLock(t *testing.T) {
	s := startServing(t, inMemory())
	s.lockCall(http.StatusOK, "/acquire?key=long&lease=10m")
	c := s.connect()
	// A sweep may remove the lock before it is looked for, which proves nothing. They are five seconds apart.
	for swept := true; swept; swept = s.status().Keys < 2 {
		must(t)(c.Ask(proto.AppendAcquireExtended(nil, &proto.Request{Owner: 1, LeaseMillis: 50, Limit: 1, Keys: []byte("short")})))
		for must(t)(c.Ask(proto.AppendInspect(nil, 7, []byte("short")))).Holders > 0 {
		}
		if all, one := getJSON[[]api.Lock](s, "/locks"), getJSON[[]api.Lock](s, "/locks?key=short"); len(all) != 1 || len(one) != 0 {
			t.Fatalf("listed: %+v, and by key: %+v", all, one)
		}
	}
}
