package main

import (
	"maps"
	"slices"
	"testing"
	"time"
)

func heldFor(key string, fromSecond, toSecond int) tenure {
	return tenure{key: key, from: time.Duration(fromSecond) * time.Second, to: time.Duration(toSecond) * time.Second}
}

func lostAfter(t tenure) tenure {
	t.lost = true
	return t
}

func TestEventsBecomeTenures(t *testing.T) {
	const end = 9
	for name, c := range map[string]struct {
		events string
		want   []tenure
	}{
		"a key is taken twice":      {"1 granted a\n2 released a\n3 granted a\n4 lost a\n", []tenure{{"a", 1, 2, false}, {"a", 3, 4, true}}},
		"two keys are interleaved":  {"1 granted a\n2 granted b\n3 lost a\n4 released b\n", []tenure{{"a", 1, 3, true}, {"b", 2, 4, false}}},
		"a key is held to the end":  {"1 granted a\n", []tenure{{"a", 1, end, false}}},
		"events come after the end": {"1 granted a\n10 lost a\n11 granted b\n", []tenure{{"a", 1, end, false}}},
		"a line is half written":    {"1 granted a\n2 rele", []tenure{{"a", 1, end, false}}},
	} {
		if got, err := parseTenures(c.events, end); err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, error %v", name, got, err)
		}
	}
}

func TestImpossibleEventsAreRefused(t *testing.T) {
	for name, events := range map[string]string{
		"a loss without a grant": "1 lost a\n",
		"two grants in a row":    "1 granted a\n2 granted a\n",
		"an unknown event":       "1 granted a\n2 renewed a\n",
		"no time":                "granted a\n",
	} {
		if got, err := parseTenures(events, 9); err == nil {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestOverlapsArePairsOfHoldersOfOneKey(t *testing.T) {
	for name, c := range map[string]struct {
		tenures []tenure
		count   int
		longest time.Duration
	}{
		"one begins as the other ends":  {[]tenure{heldFor("a", 0, 5), heldFor("a", 5, 9)}, 0, 0},
		"the keys differ":               {[]tenure{heldFor("a", 0, 5), heldFor("b", 1, 9)}, 0, 0},
		"the later one is listed first": {[]tenure{heldFor("a", 3, 9), heldFor("a", 0, 5)}, 1, 2 * time.Second},
		"two lie within a third":        {[]tenure{heldFor("a", 0, 9), heldFor("a", 1, 4), heldFor("a", 6, 7)}, 2, 3 * time.Second},
		"a nanosecond is enough":        {[]tenure{{"a", 0, 5, true}, {"a", 4, 9, false}}, 1, time.Nanosecond},
	} {
		if count, longest := countOverlaps(c.tenures); count != c.count || longest != c.longest {
			t.Errorf("%s: got %d, the longest of %v", name, count, longest)
		}
	}
}

func TestTheLongestGapIncludesBothEnds(t *testing.T) {
	for name, c := range map[string]struct {
		grants []int
		want   float64
	}{
		"no grant at all":              {nil, 10},
		"the first grant is late":      {[]int{17, 19}, 7},
		"grants never resume":          {[]int{11, 12}, 8},
		"grants are out of order":      {[]int{18, 11, 13}, 5},
		"grants before and after both": {[]int{1, 14, 40}, 6},
	} {
		var tenures []tenure
		for _, at := range c.grants {
			tenures = append(tenures, heldFor("a", at, at+1))
		}
		if got := longestGap(tenures, 10*time.Second, 20*time.Second); got.Seconds() != c.want {
			t.Errorf("%s: got %v, want %v s", name, got, c.want)
		}
	}
}

func TestClientsBesideTheLeaderAreExcusedLossesButNotOverlaps(t *testing.T) {
	got := faultFigures([]witness{
		{"hold", true, []tenure{lostAfter(heldFor("a", 0, 28)), lostAfter(heldFor("b", 0, 21))}},
		{"hold", false, []tenure{heldFor("a", 25, 30), lostAfter(heldFor("c", 0, 22))}},
		{"call", false, []tenure{heldFor("d", 12, 12), heldFor("e", 27, 27)}},
		{"contend", true, []tenure{heldFor("f", 24, 25)}},
		{"contend", false, []tenure{heldFor("f", 29, 30)}},
	}, 20*time.Second, 30*time.Second)
	want := map[string]any{"overlaps": 1.0, "longest_overlap_s": 3.0, "lost": 1.0, "lost_beside_leader": 2.0, "gap_s": 7.0, "contended_gap_s": 9.0, "calm_gap_s": 8.0}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
