package servertest_test

import (
	"net/http"
	"testing"
	"time"

	"ticketing/server/servertest"
	"ticketing/test/kit/need"
)

func TestOnlyTheServingLeaderPassesTheLeaderProbe(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	s := servertest.Cluster(t, 3)
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	await := func(want int) (passing []string) {
		t.Helper()
		for end := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
			passing = nil
			for _, addr := range s.HTTPAddrs() {
				if r, err := client.Get("http://" + addr + "/leaderz"); err == nil && r.Body.Close() == nil && r.StatusCode == http.StatusOK {
					passing = append(passing, addr)
				}
			}
			if len(passing) == want {
				return passing
			} else if time.Now().After(end) {
				t.Fatalf("%v pass, want %d", passing, want)
			}
		}
	}
	await(1)
	s.StopLeader(t)
	await(1)
	s.StopLeader(t)
	await(0)
}
