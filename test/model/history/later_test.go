package history_test

import (
	"testing"

	"ticketing/test/model/history"
)

// Both grants are done at 1 s. The lease of the first is then shorter, and that of the second longer.
const (
	shortened = "0.0 0.1 1 k Q/0/9/1/1/0 = A 10\n 1.0 1.1 1 k D/10/2 = R\n"
	extended  = "0.0 0.1 1 k Q/0/2/1/1/0 = A 10\n 1.0 1.1 1 k D/10/5 = R\n"
)

func TestRightStoriesOfReleaseLater(t *testing.T) {
	f := explained(t)
	f("the key is free when the delay is over", calm, shortened+"1.5 3.1 2 k A/5/9 = A 11")
	f("and held until then", calm, extended+"5.0 5.1 2 k A/0/9 = T\n 6.2 6.3 2 k A/0/9 = A 11")
	f("a repeat succeeds until the end", calm, shortened+"2.0 2.1 1 k D/10/2 = R\n 3.2 3.3 1 k D/10/2 = N")
	f("a renewal is refused, and the key stays held", calm, extended+"1.2 1.3 1 k P/10/9 = N\n 1.4 6.1 2 k A/9/9 = A 11")
	f("a withdrawal leaves it held", calm, extended+"1.2 1.3 1 k W/1 = W\n 3.0 3.1 2 k A/0/9 = T")
	f("a plain release ends it", calm, extended+"2.0 2.1 1 k R/10 = R\n 2.2 2.3 2 k A/0/9 = A 11")
	f("an expired grant is released at once", strict, `
		0.0 0.1 1 k A/0/1   = A 10
		2.0 2.1 1 k D/10/9  = R
		2.2 2.3 2 k A/0/9   = A 11`)
	const unanswered = "0.0 0.1 1 k A/0/9 = A 10\n 1.0 1.1 1 k D/10/2 = ?\n"
	f("an unanswered one may have acted", calm, unanswered+"4.0 4.1 2 k A/0/9 = A 11")
	f("or not", calm, unanswered+"4.0 4.1 1 k P/10/1 = K\n 8.0 8.1 2 k A/0/9 = T")
}

func TestWrongStoriesOfReleaseLater(t *testing.T) {
	const (
		reader = "0.0 0.1 1 k Q/0/2/0/1/0 = A 10\n 1.0 1.1 1 k D/10/5 = R\n"
		set    = "0.0 0.1 1 a+b Q/0/2/1/1/0 = A 10\n 1.0 1.1 1 a D/10/5 = R\n"
		early  = "4.0 4.1 2 k A/0/9 = A 11"
	)
	tied := calm
	tied.ReleaseOnDisconnect = true
	for _, c := range []struct{ name, check, story string }{
		{"it releases at once", history.Exclusion, shortened + "2.0 2.1 2 k A/0/9 = A 11"},
		{"it does not extend the lease", history.Exclusion, extended + early},
		{"nor that of a reader", history.Exclusion, reader + early},
		{"nor all keys of a set", history.Exclusion, set + "4.0 4.1 2 b A/0/9 = A 11"},
		{"it does not shorten the lease", history.Linearizable, shortened + "4.0 4.1 2 k A/0/9 = T"},
		{"a waiter gets the key late", history.Prompt, shortened + "1.5 9.1 2 k A/9/9 = A 11"},
		{"a done grant is renewed", history.Linearizable, shortened + "2.0 2.1 1 k P/10/9 = K"},
		{"a withdrawal ends it", history.Exclusion, extended + "2.0 2.1 1 k W/1 = W\n" + early},
		{"a disconnect ends it", history.Exclusion, extended + "2.0 2.0 1 k gone\n" + early},
		{"a later try replaces it", history.Exclusion, extended + "2.0 2.1 2 k Q/0/9/1/1/1 = A 11"},
		{"a repeat is refused", history.Linearizable, extended + "2.0 2.1 1 k D/10/5 = N"},
	} {
		if got := history.Check(parseStory(t, c.story), tied); got.Verdict != history.Violated || got.Check != c.check {
			t.Errorf("%s: %v by %q: %s", c.name, got.Verdict, got.Check, got.Why)
		}
	}
}
