package server

import (
	"fmt"
	"testing"

	"ticketing/internal/api"
	"ticketing/test/kit/require"
)

// There are more waiters than one visit to the loop looks at, and a late one is stored where an earlier one has left.
func TestTheEarliestWaitersOfAllKeysAreListed(t *testing.T) {
	t.Parallel()
	const each = 1500
	s := start(t, inMemory())
	holder := s.connect()
	queue := func(key string, count uint64, total int) {
		must(t)(holder.Ask(acquire(0, 600, 0, key)))
		var frames []byte
		for owner := range count {
			frames = append(frames, acquire(600, 600, owner, key)...)
		}
		require.Value(s.connect().Write(frames))
		s.awaitWaiters(total)
	}
	queue("gone", 1, 1)
	queue("early", each, each+1)
	s.post("/locks/release?key=gone")
	s.awaitWaiters(each)
	queue("late", each, 2*each)
	for query, want := range map[string]string{"": "[early]0 [early]1 ", "&contains=at": "[late]0 [late]1 ", "&prefix=gone": ""} {
		list, got := getJSON[api.Waiting](s, "/locks/waiting?limit=2"+query), ""
		for _, w := range list.Waiters {
			got += fmt.Sprintf("%v%d ", w.NamedKeys, w.Owner)
		}
		if got != want || list.Total != 2*each {
			t.Errorf("%q: got %q of %d, want %q", query, got, list.Total, want)
		}
	}
}
