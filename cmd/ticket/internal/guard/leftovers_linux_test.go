package guard

import (
	"slices"
	"testing"
	"time"
)

func TestEachSurvivorIsNamedWithItsReason(t *testing.T) {
	const want = "cannot end c: signals to another user's process are not permitted; " +
		"cannot end a, b: SIGKILL has had no effect, as happens in a hung driver"
	if got := (leftovers{own: []string{"a", "b"}, foreign: []string{"c"}}).whyStuck(); got != want {
		t.Errorf("got %q", got)
	}
}

func TestWarningsAboutSurvivors(t *testing.T) {
	refused, stuck, lost := message{Kind: msgRefused, Text: "a"}, message{Kind: msgStuck, Text: "a"}, message{Kind: msgLost}
	const kept = "a; waiting, and not releasing the lock"
	const promise = "lock lost or about to expire: sent SIGTERM to the command, SIGKILL follows"
	for name, c := range map[string]struct {
		limit    time.Duration
		reports  []message
		warnings []string
		stuck    string
	}{
		"hung":            {0, []message{stuck}, []string{kept}, ""},
		"said once":       {0, []message{refused, stuck}, []string{kept}, ""},
		"lost before":     {0, []message{lost, stuck}, []string{promise, "a; waiting without the lock"}, ""},
		"lost afterwards": {0, []message{refused, lost}, []string{kept, "lock lost or about to expire: a"}, ""},
		"in a check":      {time.Minute, []message{refused, stuck}, []string{kept}, "a"},
	} {
		var warnings []string
		j := Job{Lock: keptLock{}, TimeLimit: c.limit, Warn: func(text string) { warnings = append(warnings, text) }}
		for _, m := range c.reports {
			j.handle(m)
		}
		if !slices.Equal(warnings, c.warnings) || j.result.Stuck != c.stuck {
			t.Errorf("%s: the warnings are %q, and Stuck is %q", name, warnings, j.result.Stuck)
		}
	}
}
