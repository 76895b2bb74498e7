package server

import (
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"ticketing/internal/api"
	"ticketing/proto"
	"ticketing/test/kit/rawclient"
	"ticketing/test/kit/require"
)

// listedKeys leaves out the hash in the key of a name.
func (s *testServer) listedKeys(query string) string {
	s.t.Helper()
	var keys []string
	for _, l := range getJSON[[]api.Lock](s, "/locks?"+query) {
		key, _, _ := strings.Cut(l.Key, "#")
		keys = append(keys, key)
	}
	return strings.Join(keys, " ")
}

func TestASearchFindsKeysNamesAndNotes(t *testing.T) {
	t.Parallel()
	s := startServing(t, inMemory())
	long := strings.Repeat("x", 95)
	for _, query := range []string{"key=job/10", "key=job/11", "key=job/1", "name=Q3+report", "key=other&note=backup+on+web-3", "name=" + long + "+tail"} {
		s.lockCall(http.StatusOK, "/acquire?lease=1h&"+query)
	}
	for text, want := range map[string]string{
		"job/1": "job/1 job/10", " job/11\n": "job/11", "Q3 report": "Q3_report", "3 rep": "Q3_report", "on web-3": "other", long + " tail": long, "none": "",
		"q3 REPORT": "Q3_report", "Backup": "other",
	} {
		for _, order := range []string{"", "-waiters", "key"} {
			if got := s.listedKeys("limit=2&sort=" + order + "&search=" + url.QueryEscape(text)); got != want {
				t.Errorf("%q by %q finds %q, want %q", text, order, got, want)
			}
		}
	}
	s.lockCall(http.StatusConflict, "/acquire?key=other&note=nightly")
	for text, want := range map[string]int{"nightly": 1, "other": 1, "job": 0} {
		if got := getJSON[api.Story](s, "/locks/story?search="+text).Refusals; len(got) != want {
			t.Errorf("%q finds the refusals %+v", text, got)
		}
	}
}

func TestEachListIsSearchedByTheClientAndTheToken(t *testing.T) {
	t.Parallel()
	s := startServing(t, inMemory())
	gateway := require.Value(rawclient.Open(require.Value(s.backend.Dial(t.Context(), 1)), ""))
	defer gateway.Close()
	require.Value(gateway.Write(proto.AppendCaller(nil, &proto.Caller{Address: "192.0.2.7:1", SecretName: "fleet"})))
	forced := must(t)(gateway.Ask(acquire(0, 600, 1, "k"))).Token
	s.post("/locks/release?key=k")
	held := must(t)(gateway.Ask(acquire(0, 600, 2, "k"))).Token
	must(t)(gateway.Ask(acquire(0, 600, 3, "k"))) // is refused
	require.Value(gateway.Write(acquire(600, 600, 4, "k")))
	s.awaitWaiters(1)
	type rows struct{ locks, waiters, holds, refusals int }
	for text, want := range map[string]rows{
		"Fleet": {1, 1, 1, 1}, "192.0.2.7": {1, 1, 1, 1}, fmt.Sprint(held): {locks: 1}, fmt.Sprint(forced): {holds: 1}, "0": {}, "192.0.2.8": {},
	} {
		story := getJSON[api.Story](s, "/locks/story?search="+text)
		locks, waiting := getJSON[[]api.Lock](s, "/locks?search="+text), getJSON[api.Waiting](s, "/locks/waiting?search="+text)
		if got := (rows{len(locks), len(waiting.Waiters), len(story.Holds), len(story.Refusals)}); got != want {
			t.Errorf("%q finds %+v, want %+v", text, got, want)
		}
	}
}

func TestATokenSelectsOneGrant(t *testing.T) {
	t.Parallel()
	s := startServing(t, inMemory())
	var tokens []string
	for _, query := range []string{"key=b&lease=1h", "keys=c&keys=a&keys=b", "key=b&lease=1h", "key=b"} {
		tokens = append(tokens, s.lockCall(http.StatusOK, "/acquire?shared=true&"+query).Token)
	}
	gone := "key=b&token=" + tokens[3]
	s.lockCall(http.StatusOK, "/release?"+gone)
	for query, want := range map[string]string{"token=" + tokens[1]: "a b c", "key=b&token=" + tokens[1]: "b", gone: "", "token=1": ""} {
		if got := s.listedKeys(query); got != want {
			t.Errorf("%s lists %q, want %q", query, got, want)
		}
	}
	if code, body := s.post("/locks/release?" + gone); code != http.StatusConflict || !strings.Contains(body, "any more, but has 3 other holders") {
		t.Errorf("forcing a holder that has gone: %d, %s", code, body)
	}

	// Without a lease, a renewal is judged by its own grant, whatever the other holders have.
	s.lockCall(http.StatusOK, "/renew?key=a&token="+tokens[1])
	s.lockCall(http.StatusOK, "/renew?key=b&lease=30s&token="+tokens[2])
	s.lockCall(http.StatusOK, "/renew?key=b&token="+s.lockCall(http.StatusOK, "/acquire?shared=true&key=b").Token)
	s.lockCall(http.StatusConflict, "/renew?"+gone)
	if got := s.lockCall(http.StatusBadRequest, "/renew?key=b&token="+tokens[2]); !strings.Contains(got.text, "send the lease") {
		t.Errorf("with an hour left: %s", got.text)
	}
}

func TestEachNameHasTheAgeOfItsOwnOldestLock(t *testing.T) {
	t.Parallel()
	s := startServing(t, inMemory())
	gateway := require.Value(rawclient.Open(require.Value(s.backend.Dial(t.Context(), 1)), ""))
	defer gateway.Close()
	take := func(name string, count int) {
		frames := proto.AppendCaller(nil, &proto.Caller{Address: "192.0.2.7:1", SecretName: name})
		for i := range count {
			frames = append(frames, acquire(0, 600, 1, fmt.Sprint(name, i))...)
		}
		require.Value(gateway.Write(frames))
		for range count {
			must(t)(gateway.Next())
		}
	}
	take("fleet", 2500) // more than one visit to the loop looks at
	take("billing", 1)
	s.lockCall(http.StatusOK, "/release?key=done&after=1h&token="+s.lockCall(http.StatusOK, "/acquire?key=done").Token)
	s.lockCall(http.StatusConflict, "/acquire?key=done") // so that the log's time moves on

	_, page := s.get("/metrics")
	ages := map[string]float64{}
	for _, m := range regexp.MustCompile(`(?m)^ticketd_oldest_lock_age_seconds\{name="(.*)"\} (.*)$`).FindAllStringSubmatch(page, -1) {
		ages[m[1]] = require.Value(strconv.ParseFloat(m[2], 64))
	}
	if len(ages) != 3 || ages[""] != 0 || ages["billing"] <= 0 || ages["fleet"] <= ages["billing"] {
		t.Errorf("the ages are %v", ages)
	}
}
