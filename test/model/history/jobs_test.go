package history_test

import (
	"reflect"
	"slices"
	"testing"

	"ticketing/test/model/history"
)

// wrongStory is a history that one check must refuse.
type wrongStory struct{ name, check, story string }

func refuseAll(t *testing.T, r history.Rules, stories []wrongStory) {
	t.Helper()
	for _, c := range stories {
		if got := history.Check(parseStory(t, c.story), r); got.Verdict != history.Violated || got.Check != c.check {
			t.Errorf("%s: %v by %q: %s", c.name, got.Verdict, got.Check, got.Why)
		}
	}
}

// In the stories of pools, these keys are held for 9 s.
const (
	aHeld = "0.0 0.1 8 a A/0/9 = A 8\n"
	bHeld = "0.0 0.1 9 b A/0/9 = A 9\n"
)

func TestRightStoriesOfPools(t *testing.T) {
	f := explained(t)
	f("it gets the free keys, and leaves the others alone", calm, aHeld+`
		0.2 0.3 1 a+b+c+d S/0/9/1/1/0/2 = G 10 b+c 9
		0.4 0.5 2 d A/0/9               = A 11
		0.6 0.7 1 b P/10/9              = K
		0.8 0.9 1 b R/10                = R
		1.0 1.1 3 c A/0/9               = A 12`)
	f("it times out although one key is free", calm, aHeld+bHeld+"0.2 2.3 1 a+b+c S/2/9/1/1/0/2 = T")
	f("it reserves that key meanwhile", calm, aHeld+bHeld+`
		0.2 3.1 1 a+b+c S/5/9/1/1/0/2 = G 10 a+c 9
		1.0 1.1 2 c A/0/9             = T
		3.0 3.1 8 a R/8               = R`)
	f("also a key that it does not get in the end", calm, `
		0.0 0.1 8 a+b Q/0/9/1/8/0     = A 8
		0.2 3.1 1 a+b+c S/5/9/1/1/0/2 = G 10 a+b 9
		1.0 3.1 2 c A/5/9             = A 11
		3.0 3.1 8 a R/8               = R`)
	f("without an answer it may hold any of its keys", calm, `
		0.0 0.1 1 a+b S/0/9/1/1/0/1 = ?
		1.0 1.1 2 b A/0/9           = T`)
	f("it is withdrawn by a key that it did not get", calm, aHeld+`
		0.2 0.3 1 a+b S/0/9/1/1/0/1 = G 10 b 9
		0.4 0.5 1 a W/1             = W
		0.6 0.7 2 b A/0/9           = A 11`)
}

func TestWrongStoriesOfPools(t *testing.T) {
	const (
		waitsForTwo = "0.2 3.1 1 a+b+c S/5/9/1/1/0/2 = G 12 a+b 9\n 0.3 0.4 1 z R/99 = N\n"
		bothFreed   = "3.0 3.1 8 a R/8 = R\n 3.0 3.1 9 b R/9 = R\n"
	)
	refuseAll(t, calm, []wrongStory{
		{"too few keys", history.Answers, "0 0.1 1 a+b+c S/0/9/1/1/0/2 = G 10 a 9"},
		{"too many keys", history.Answers, "0 0.1 1 a+b+c S/0/9/1/1/0/2 = G 10 a+b+c 9"},
		{"a key that was not named", history.Answers, "0 0.1 1 a+b+c S/0/9/1/1/0/2 = G 10 a+d 9"},
		{"no receipt", history.Answers, "0 0.1 1 a+b S/0/9/1/1/0/1 = A 10"},
		{"a short lease", history.Answers, "0 0.1 1 a+b S/0/9/1/1/0/1 = G 10 a 8"},
		{"a pin without a holder ID", history.Answers, "0 0.1 1 a+b S/0/9/1/1/0/1 = G 10 a 9 pinned"},
		{"a key that is held", history.Exclusion, aHeld + "1 1.1 1 a+b S/0/9/1/1/0/1 = G 10 a 9"},
		{"its key goes to another", history.Exclusion, "0 0.1 1 a+b+c S/0/9/1/1/0/2 = G 10 a+b 9\n 1 1.1 2 b A/0/9 = A 11"},
		{"a token that goes back", history.Tokens, bHeld + "1 1.1 1 a+c S/0/9/1/1/0/1 = G 7 a 9"},
		{"it keeps a key that it did not get", history.Linearizable, "0 0.1 1 a+b S/0/9/1/1/0/1 = G 10 a 9\n 1 1.1 2 b A/0/9 = T"},
		{"a time-out although enough keys are free", history.Linearizable, aHeld + "1 1.1 1 a+b+c S/0/9/1/1/0/2 = T"},
		{"it waits beside a free key", history.Prompt, aHeld + "1 3.1 1 a+b S/2/9/1/1/0/1 = T"},
		{"it waits beside two free keys", history.Prompt, aHeld + "1 3 1 a+b+c S/5/9/1/1/0/2 = G 10 b+c 9\n 1.1 1.2 1 z R/99 = N"},
		{"a small job passes a large one", history.Fair, aHeld + bHeld + waitsForTwo + bothFreed + "1 1.1 2 a+b+c S/0/9/1/2/0/1 = G 11 c 9"},
	})
}

// In the stories of holder IDs, the ID job has the key until 9 s.
const (
	jobHolds     = "0.0 0.1 1 k S/0/9/1/1/0/1/job = G 10 k 9\n"
	jobHasPlace1 = "0.0 0.1 8 k Q/0/9/3/8/0 = A 9 0\n 0.2 0.3 1 k S/0/9/3/1/0/1/job = G 10 k 9 1\n"
	// jobIsLost may hold it until 2 s, and does not know.
	jobIsLost = "0.0 0.1 1 k S/0/2/1/1/0/1/job = ?\n"
	// stranger gets the key at 5 s.
	stranger = "5.0 5.1 7 k A/0/9 = A 20\n"
)

func TestRightStoriesOfHolderIDs(t *testing.T) {
	f := explained(t)
	f("a holder enters again past the queue, and keeps its deadline", calm, jobHolds+`
		0.2 9.1 3 k A/20/9            = A 12
		0.3 0.4 3 z R/99              = N
		1.0 1.1 2 k S/0/1/1/2/0/1/job = G 11 k 8 pinned
		2.0 2.1 1 k R/10              = N`)
	f("and its place", calm, jobHasPlace1+`
		1.0 1.1 8 k R/9               = R
		2.0 2.1 2 k S/0/9/3/2/0/1/job = G 11 k 9 1 pinned
		3.0 3.1 3 k Q/0/9/2/3/0       = A 12 0`)
	f("and its keys, after the pool has grown", calm, `
		0.0 0.1 1 b+c S/0/9/1/1/0/1/job   = G 10 b 9
		1.0 1.1 2 a+b+c S/0/9/1/2/0/1/job = G 11 b 9 pinned`)
	f("a release by ID ends the lock for everybody", calm, jobHolds+`
		1.0 1.1 2 k S/0/9/1/2/0/1/job = G 11 k 9 pinned
		2.0 2.1 3 k O/job             = G 11 k 8 pinned
		2.2 2.3 3 k R/11              = R
		2.4 2.5 3 k O/job             = N
		2.6 2.7 1 k U/9/job           = N
		`+stranger)
	f("a release that has failed may end what a later renewal promises", calm, jobHolds+`
		1.0 1.1 2 k R/10    = ?
		2.0 2.1 3 k U/9/job = G 10 k 9 pinned
		`+stranger)
	f("a renewal finds a grant whose answer was lost", calm, jobIsLost+`
		1.0 1.1 2 k U/3/job = G 10 k 3 pinned
		3.5 3.6 3 k A/0/9   = T
		3.7 3.8 2 k R/10    = R
		`+stranger)
	f("a grant that was only found may be given back", calm, "0 0.1 1 k S/0/9/1/1/0/1/job = ?\n 1 1.1 2 k O/job = G 10 k 8\n"+stranger)
	f("a renewal without an answer may have extended all keys", calm, `
		0.0 0.1 1 a+b S/0/2/1/1/0/2/job = G 10 a+b 2
		1.0 1.1 2 a U/9/job             = ?
		5.0 5.1 3 b A/0/9               = T`)
	f("an acquire without an answer may have replaced the token", calm, jobHolds+`
		1.0 1.1 2 k S/0/1/1/2/0/1/job = ?
		2.0 2.1 1 k P/10/9            = N
		5.0 5.1 3 k A/0/9             = T`)
	f("also in a semaphore", calm, jobHasPlace1+`
		1.0 1.1 2 k S/0/1/3/2/0/1/job = ?
		2.0 2.1 1 k R/10              = N
		2.2 2.3 8 k R/9               = R
		5.0 5.1 3 k A/0/9             = T`)
	f("a withdrawal ends a grant that is not pinned", calm, jobHolds+"1 1.1 1 k W/1 = W\n"+stranger)
	f("and leaves one that is", calm, jobHolds+"1 1.1 2 k U/1/job = G 10 k 8 pinned\n 2 2.1 1 k W/1 = W\n 5 5.1 3 k A/0/9 = T")
	f("a later acquire inherits the position", calm, `
		0.0 0.1 8 k A/0/3             = A 9
		0.2 1.1 1 k S/9/9/1/1/0/1/job = superseded
		0.4 5.5 3 k A/5/9             = T
		0.5 0.6 3 z R/99              = N
		1.0 3.1 2 k S/9/9/1/2/0/1/job = G 10 k 9`)
	f("a release by ID ends a wait", calm, `
		0.0 0.1 8 k A/0/3             = A 9
		0.2 1.1 1 k S/9/9/1/1/0/1/job = superseded
		1.0 1.1 2 k O/job             = N`)
	f("a try is refused beside a detached waiter", calm, "0 0.1 1 k S/9/9/1/1/0/1/job = M\n 1 1.1 2 k S/0/9/1/2/0/1/job = T")
	f("another limit is a conflict", calm, jobHolds+"1 1.1 2 k S/0/9/2/2/0/1/job = conflict")
	f("another team is another holder", calm, jobHolds+"1 1.1 2 k S/0/9/1/2/0/1/team:job = T\n 2 2.1 2 k O/team:job = N")
	f("a retry finds its grant done", calm, jobIsLost+`
		0.5 0.6 2 k U/1/job           = G 10 k 1.5 pinned
		0.7 0.8 2 k D/10/3            = R
		1.0 1.1 3 k S/9/2/1/1/1/1/job = T`)
}

func TestWrongStoriesOfHolderIDs(t *testing.T) {
	const (
		entersAgain = jobHolds + "1 1.1 2 k S/0/1/1/2/0/1/job = G 11 k 8 pinned\n"
		entersLost  = jobHolds + "1 1.1 2 k S/0/1/1/2/0/1/job = ?\n"
		renewsLost  = jobIsLost + "1 1.1 2 k U/9/job = G 10 k 9 pinned\n"
		waits       = "0 0.1 8 k A/0/3 = A 9\n 0.2 3.1 1 k S/9/9/1/1/0/1/job = G 10 k 9\n 0.3 0.4 1 z R/99 = N\n"
	)
	tied := calm
	tied.ReleaseOnDisconnect = true
	refuseAll(t, tied, []wrongStory{
		{"a stranger beside a holder", history.Exclusion, jobHolds + stranger},
		{"another ID beside it", history.Exclusion, jobHolds + "1 1.1 2 k S/0/9/1/2/0/1/other = G 11 k 9 pinned"},
		{"another team's ID beside it", history.Exclusion, jobHolds + "1 1.1 2 k S/0/9/1/2/0/1/team:job = G 11 k 9 pinned"},
		{"a disconnect ends its lock", history.Exclusion, jobHolds + "1 1 1 k gone\n" + stranger},
		{"a lost answer frees the lock under the first process", history.Exclusion, entersLost + stranger},
		{"so does a withdrawal", history.Exclusion, entersAgain + "2 2.1 2 k W/2 = W\n" + stranger},
		{"the first one's withdrawal frees it", history.Exclusion, entersAgain + "2 2.1 1 k W/1 = W\n" + stranger},
		{"a grant is given back after a renewal by ID", history.Exclusion, renewsLost + stranger},
		{"a failed release ends what a later acquire promises", history.Exclusion, entersAgain + "0.5 0.6 1 k R/10 = ?\n" + stranger},
		{"a stranger gets its place", history.Exclusion, jobHasPlace1 + "1 1.1 2 k S/0/1/3/2/0/1/job = ?\n 2 2.1 3 k Q/0/9/3/3/0 = A 12 1"},
		{"a holder takes a second place", history.Exclusion, jobHasPlace1 + "1 1.1 2 k S/0/9/3/2/0/1/job = G 11 k 9 1"},
		{"an old token is found", history.Exclusion, entersLost + "2 2.1 3 k O/job = G 12 k 7 pinned\n 3 3.1 3 k O/job = G 11 k 6 pinned"},
		{"the token stays", history.Tokens, jobHolds + "1 1.1 2 k S/0/1/1/2/0/1/job = G 10 k 8 pinned"},
		{"entering again does not pin", history.Answers, entersLost + "2 2.1 3 k O/job = G 11 k 7"},
		{"a renewal does not pin", history.Answers, jobHolds + "1 1.1 2 k U/9/job = G 10 k 9"},
		{"the new deadline replaces the old one", history.Answers, jobHolds + "1 1.1 2 k S/0/1/1/2/0/1/job = G 11 k 1 pinned"},
		{"the place is chosen afresh", history.Answers, jobHasPlace1 + "1 1.1 8 k R/9 = R\n 2 2.1 2 k S/0/9/3/2/0/1/job = G 11 k 9 0 pinned"},
		{"a holder cannot enter again", history.Answers, jobHolds + "1 1.1 2 k S/0/9/1/2/0/1/job = T"},
		{"a renewal misses the grant", history.Answers, jobHolds + "1 1.1 2 k U/9/job = N"},
		{"a release misses it", history.Answers, jobHolds + "1 1.1 2 k O/job = N"},
		{"a release leaves the waiter", history.Answers, waits + "1 1.1 2 k O/job = N"},
		{"a release finds a stranger's grant", history.Answers, jobHolds + "1 1.1 2 k O/other = G 10 k 8"},
		{"a renewal finds what nobody acquired", history.Answers, "1 1.1 2 k U/9/job = G 10 k 9 pinned"},
		{"a grant is found after its release", history.Answers, renewsLost + "2 2.1 2 k R/10 = R\n 3 3.1 2 k O/job = G 10 k 7 pinned"},
		{"its token releases another key", history.Answers, jobHolds + "1 1.1 1 j R/10 = R"},
		{"two receipts differ", history.Answers, jobHasPlace1 + "1 1.1 2 k U/9/job = G 10 k 9 2 pinned"},
		{"superseded by nobody", history.Answers, "0 0.1 8 k A/0/3 = A 9\n 0.2 1.1 1 k S/9/9/1/1/0/1/job = superseded"},
		{"a conflict with itself", history.Answers, jobHolds + "1 1.1 2 k S/0/9/1/2/0/1/job = conflict"},
		{"a withdrawn grant stays, and is not pinned", history.Linearizable, jobHolds + "1 1.1 1 k W/1 = W\n 2 2.1 2 k A/0/9 = T"},
		{"an expired grant is found", history.Linearizable, jobHolds + "12 12.1 2 k O/job = G 10 k 1"},
		{"an ID passes the queue", history.Fair, "0 0.1 8 k A/0/3 = A 9\n 0.2 5.3 3 k A/5/9 = T\n 0.3 0.4 3 z R/99 = N\n 1 3.1 2 k S/9/9/1/2/0/1/job = G 10 k 9"},
	})
}

func TestCheckingJobsLeavesTheHistoryAlone(t *testing.T) {
	ops := parseStory(t, "0 0.1 1 a+b S/0/9/1/1/0/1/job = G 10 b 9\n 1 1.1 2 a U/9/job = ?\n 2 2.1 1 b R/10 = R")
	before := slices.Clone(ops)
	if f := history.Check(ops, calm); f.Verdict != history.Explained || !reflect.DeepEqual(ops, before) {
		t.Errorf("%v: %s; the history is now %v", f.Verdict, f.Why, ops)
	}
}
