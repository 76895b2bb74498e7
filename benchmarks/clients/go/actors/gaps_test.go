package main

import (
	"testing"
	"time"
)

func TestTheLongestTimeWithoutAGrant(t *testing.T) {
	second := func(n int64) time.Time { return time.Unix(n, 0) }
	for name, c := range map[string]struct {
		grants []int64 // in a measurement from second 0 to second 10
		want   time.Duration
	}{
		"between two grants":        {[]int64{1, 2, 7, 9}, 5 * time.Second},
		"before the first":          {[]int64{6, 8}, 6 * time.Second},
		"after the last":            {[]int64{1, 3}, 7 * time.Second},
		"no grant at all":           {nil, 10 * time.Second},
		"a grant that is told late": {[]int64{3, 6, 1, 9}, 3 * time.Second},
	} {
		g := gaps{last: second(0)}
		for _, n := range c.grants {
			g.granted(second(n))
		}
		if got := g.longestUntil(second(10)); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
