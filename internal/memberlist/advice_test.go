package memberlist

import (
	"strings"
	"testing"

	"ticketing/consensus"
)

// listOf has a member for each letter, which is its host, numbered by position. A capital is a
// learner, and a space is a gap.
func listOf(hosts string, tls, wire3 bool) (l consensus.MemberList) {
	for i, letter := range hosts {
		host := strings.ToLower(string(letter))
		m := consensus.Member{Node: consensus.NodeID(i + 1), Voter: host == string(letter), Addresses: consensus.Addresses{Client: host + ":1"}}
		if tls {
			m.TLS = host + ":2"
		}
		if wire3 {
			m.Wire3 = host + ":3"
		}
		if letter != ' ' {
			l.Members = append(l.Members, m)
		}
	}
	return l
}

func TestAdviceNamesTheClientsThatNeedNewSettings(t *testing.T) {
	const unusable = "wire 3 cannot be configured"
	for _, c := range []struct {
		before, after string
		tls, wire3    bool
		want          []string // a part of each sentence
	}{
		{"abc", "abc", true, true, nil},
		{"abc", "aBc", true, true, nil}, // a new store at the same address
		{"aBC", "abc", true, true, nil},
		{"a", "aB", false, false, []string{"must add b:1."}},
		{"a", "aB", true, false, []string{"must add b:1 (with TLS, b:2)."}},
		{"abcde", "abc", false, false, []string{"no longer use d:1 and e:1."}},
		{"abc", "aDc", false, true, []string{"must add d:1.", "no longer use b:1.", "in this order: a:3, d:3, c:3."}},
		{"abc", "abcD", false, true, []string{"must add d:1."}}, // a spare does not lead
		{"abcD", "abcDE", false, true, []string{"must add e:1.", "a:3, b:3, c:3, d:3, e:3."}},
		{"abcde", "a c e", false, true, []string{"no longer use b:1 and d:1.", unusable}},
		{"abc", "ab", false, true, []string{"no longer use c:1.", unusable}},
		{"abcD", "ab D", false, true, []string{"no longer use c:1.", unusable}},
		{"abcdeF", "abcdeFG", false, true, []string{"must add g:1."}},
	} {
		got := ClientAdvice(listOf(c.before, c.tls, c.wire3), listOf(c.after, c.tls, c.wire3))
		ok := len(got) == len(c.want)
		for i := 0; ok && i < len(got); i++ {
			ok = strings.Contains(got[i], c.want[i])
		}
		if !ok {
			t.Errorf("%q to %q: got %q, want %q", c.before, c.after, got, c.want)
		}
	}
}
