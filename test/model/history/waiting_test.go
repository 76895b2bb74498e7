package history_test

import (
	"testing"

	"ticketing/test/model/history"
	"ticketing/test/model/history/historytest"
)

// waitingFrom returns the rules of a calm server with one waiting period, which lasts ten seconds.
func waitingFrom(seconds int64) history.Rules {
	r := calm
	r.Waiting = []history.Interval{{From: seconds * historytest.Second, Until: (seconds + 10) * historytest.Second}}
	return r
}

func TestOnlyAWaitingPeriodExplainsAFreeKeyThatIsNotGranted(t *testing.T) {
	stories := []wrongStory{
		{"a single try", history.Linearizable, "2.0 2.05 1 k A/0/5 = T"},
		{"a wait in vain", history.Prompt, "2.0 5.05 1 k A/3/5 = T"},
		{"a wait until the end", history.Prompt, "2.0 11.05 1 k A/20/5 = A 10"},
		{"a set", history.Linearizable, "2.0 2.05 1 a+b A/0/5 = T"},
		{"a set that is known to be queued", history.Prompt, `
			2.0 11.05 1 a+b A/20/5 = A 10
			2.1 2.15  1 c   R/7    = N`},
		{"a shared key", history.Answers, "2.0 2.05 1 k Q/0/5/3/1/0 = T"},
		{"a wait for a shared key", history.Prompt, "2.0 11.05 1 k Q/20/5/3/1/0 = A 10 0"},
		{"a holder that enters again", history.Answers, `
			0.0 0.05 1 k S/0/9/1/1/0/1/x = G 10 k 9
			2.0 2.05 2 k S/5/9/1/2/0/1/x = T`},
	}
	for _, c := range stories {
		explained(t)(c.name, waitingFrom(1), c.story)
	}
	refuseAll(t, waitingFrom(30), stories)
}

func TestAWaitingPeriodExplainsNothingElse(t *testing.T) {
	refuseAll(t, waitingFrom(1), []wrongStory{
		{"a wait beyond the end", history.Prompt, "11.5 12.0 1 k A/20/5 = A 10"},
		{"a wait for a shared key beyond the end", history.Prompt, "2.0 12.0 1 k Q/20/5/3/1/0 = A 10 0"},
		{"an early time-out without a holder ID", history.Answers, "2.0 2.05 1 k A/5/5 = T"},
		{"a holder that nobody can be", history.Linearizable, "2.0 2.05 1 k I = I 1"},
		{"a lost lock", history.Linearizable, `
			0.0 0.05 1 k A/0/9  = A 10
			2.0 2.05 1 k K/10/9 = N`},
	})
}
