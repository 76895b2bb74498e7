package history_test

import (
	"testing"

	"ticketing/test/model/history"
)

const (
	heldFor2s  = "0.0 0.1 1 k A/0/2 = A 10\n"
	twoReaders = "0.0 0.1 1 k Q/0/9/0/1/0 = A 10\n 0.2 0.3 2 k Q/0/9/0/2/0 = A 11\n"
)

func TestRightStoriesOfInspect(t *testing.T) {
	f := explained(t)
	f("a key that nobody has asked for", calm, "0.0 0.1 1 k I = I 0")
	f("held, and free after the release", calm, heldFor2s+"0.2 0.3 2 k I = I 1\n 0.4 0.5 1 k R/10 = R\n 0.6 0.7 2 k I = I 0")
	f("either, while the release is open", strict, heldFor2s+"0.4 0.9 1 k R/10 = R\n 0.5 0.6 2 k I = I 1\n 0.7 0.8 2 k I = I 0")
	f("free before a grant that it overlaps", strict, heldFor2s+"0.0 1.0 2 k I = I 0")
	f("free after the lease, which is then released", strict, heldFor2s+"2.5 2.6 2 k I = I 0\n 2.7 2.8 1 k R/10 = R")
	f("held by an unanswered acquire", calm, "0.0 0.1 1 k A/0/9 = ?\n 1.0 1.1 2 k I = I 1")
	f("held by a set", calm, "0.0 0.1 1 a+b A/0/9 = A 10\n 1.0 1.1 2 b I = I 1")
	f("held by a done grant", calm, extended+"5.0 5.1 2 k I = I 1")
	f("an unanswered one says nothing", calm, heldFor2s+"0.2 0.3 2 k I = ?")
	f("readers come and go", strict, twoReaders+"0.4 0.5 3 k I = I 2\n 0.6 0.9 1 k R/10 = R\n 0.7 0.8 3 k I = I 2\n 1.0 1.1 3 k I = I 1")
}

func TestWrongStoriesOfInspect(t *testing.T) {
	for _, c := range []struct{ name, check, story string }{
		{"it misses a grant", history.Linearizable, heldFor2s + "0.2 0.3 2 k I = I 0"},
		{"it misses a renewal", history.Linearizable, heldFor2s + "1.0 1.1 1 k K/10/9 = K\n 5.0 5.1 2 k I = I 0"},
		{"it misses a release", history.Linearizable, heldFor2s + "0.2 0.3 1 k R/10 = R\n 0.4 0.5 2 k I = I 1"},
		{"it misses an expiry", history.Linearizable, heldFor2s + "9.0 9.1 2 k I = I 1"},
		{"it misses a set", history.Linearizable, "0.0 0.1 1 a+b A/0/9 = A 10\n 1.0 1.1 2 b I = I 0"},
		{"it invents a holder", history.Linearizable, "0.0 0.1 1 k I = I 1"},
		{"it goes back in time", history.Linearizable, "0.00 0.10 1 k A/0/9 = A 10\n 0.02 0.03 2 k I = I 1\n 0.04 0.05 3 k I = I 0"},
		{"a lock has two holders", history.Answers, heldFor2s + "0.2 0.3 2 k I = I 2"},
		{"it misses a reader", history.Answers, twoReaders + "0.4 0.5 3 k I = I 1"},
		{"it counts a reader that has gone", history.Answers, twoReaders + "0.4 0.5 1 k R/10 = R\n 0.6 0.7 3 k I = I 2"},
	} {
		if got := history.Check(parseStory(t, c.story), calm); got.Verdict != history.Violated || got.Check != c.check {
			t.Errorf("%s: %v by %q: %s", c.name, got.Verdict, got.Check, got.Why)
		}
	}
}
