package backend

import (
	"fmt"
	"strings"
	"testing"

	"ticketing/internal/api"
)

func TestPrefixesSayWhereTheKeysAre(t *testing.T) {
	for patterns, want := range map[string]string{
		"jobs/mail/%d":                     "[{jobs/mail/ 20}]",
		"jobs/mail/%d jobs/sms/%d":         "[{jobs/ 40} {jobs/mail/ 20} {jobs/sms/ 20}]",
		"order%d tenant:%d:sync":           "[{order 20} {tenant: 20}]",
		"team1/a%d team2/a%d":              "[{team 40} {team1/ 20} {team2/ 20}]",
		"%d":                               "[{1 10}]",
		"a/b/c/d/e/f/g/h/%d":               "[{a/b/c/d/e/f/ 20}]",
		"a/%d b/%d b/x%d c/%d d/%d d/x/%d": "[{b/ 40} {d/ 40} {a/ 20}]",
	} {
		counts := map[string]int{}
		for _, pattern := range strings.Fields(patterns) {
			for i := range 20 {
				countPrefixes(counts, fmt.Sprintf(pattern, i))
			}
		}
		if got := fmt.Sprint(largestPrefixes(counts, 3)); got != want {
			t.Errorf("%s: %s, want %s", patterns, got, want)
		}
	}
}

func TestEstimatesClaimNoMoreThanTheSampleShows(t *testing.T) {
	sample := []api.PrefixUsage{{Prefix: "a/", Keys: 16_300}, {Prefix: "b/", Keys: 70}, {Prefix: "c/", Keys: 2}}
	if got := fmt.Sprint(extrapolate(sample, 61.2)); got != "[{a/ 1000000} {b/ 4300}]" {
		t.Error(got)
	}
}
