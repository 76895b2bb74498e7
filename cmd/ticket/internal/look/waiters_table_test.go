package look

import (
	"regexp"
	"strings"
	"testing"

	"ticketing/internal/api"
)

func TestPeopleSeeEachWaiterOnOneLine(t *testing.T) {
	at := func(key string, position int, owner uint64, keys int) queued {
		return queued{key, position, api.Waiter{Owner: owner, Keys: keys, Limit: 1, Client: api.Client{Note: "job"}}}
	}
	for name, c := range map[string]struct {
		positions []queued
		want      string
	}{
		"two jobs with one note":  {[]queued{at("a", 1, 1, 2), at("a", 2, 2, 2), at("b", 1, 1, 2), at("b", 2, 2, 2)}, "a b 1; a b 2;"},
		"different positions":     {[]queued{at("a", 1, 1, 1), at("a", 2, 2, 2), at("b", 1, 2, 2)}, "a 1; a b 1-2;"},
		"one owner at two keys":   {[]queued{at("a", 1, 0, 1), at("b", 1, 0, 1)}, "a 1; b 1;"},
		"one owner twice at one":  {[]queued{at("a", 1, 0, 2), at("a", 2, 0, 2)}, "a 1; a 2;"},
		"a key that is not plain": {[]queued{at("a", 1, 1, 2), at("b\x1b", 1, 1, 2)}, `a "b\x1b" 1;`},
	} {
		_, lines, _ := strings.Cut(waiterTable(c.positions, true).Render(false), "\n")
		keysAndPositions := regexp.MustCompile(` +0\.0s.*`).ReplaceAllString(lines, ";")
		if got := strings.Join(strings.Fields(keysAndPositions), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
