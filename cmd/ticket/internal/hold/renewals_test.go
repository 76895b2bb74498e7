package hold

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// scriptedLock is renewed at every moment but those for which fails is true.
type scriptedLock struct {
	began time.Time
	lease time.Duration
	fails func(age time.Duration) bool
	slow  bool // a renewal is always under way
}

func (l scriptedLock) Remaining() time.Duration {
	age := time.Since(l.began)
	renewedAt := age
	for l.fails(renewedAt) {
		renewedAt -= 100 * time.Millisecond
	}
	return max(l.lease-(age-renewedAt), 0)
}

func (l scriptedLock) RenewalErr() error {
	if l.slow || l.fails(time.Since(l.began)) {
		return errors.New("connection refused")
	}
	return nil
}

func TestFailingRenewalsAreReportedOnceAfterFiveSeconds(t *testing.T) {
	const s = time.Second
	outages := func(length time.Duration) func(time.Duration) bool { // one begins every 20 s
		return func(age time.Duration) bool { return age >= 20*s && age%(20*s) < length }
	}
	for name, test := range map[string]struct {
		lock scriptedLock
		want []time.Duration
	}{
		"long outages":         {scriptedLock{lease: 30 * s, fails: outages(10 * s)}, []time.Duration{25 * s}},
		"short outages":        {scriptedLock{lease: 30 * s, fails: outages(5 * s)}, nil},
		"a slow server":        {scriptedLock{lease: 30 * s, fails: outages(0), slow: true}, nil},
		"a lock that has gone": {scriptedLock{lease: 3 * s, fails: outages(10 * s)}, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			var warnedAt []time.Duration
			test.lock.began = time.Now()
			stop := watchRenewals(test.lock, func(text string) {
				warnedAt = append(warnedAt, time.Since(test.lock.began))
				if !strings.Contains(text, "connection refused") {
					t.Errorf("%s: %q does not name the cause", name, text)
				}
			})
			<-time.After(2 * time.Minute)
			stop()
			if !slices.Equal(warnedAt, test.want) {
				t.Errorf("%s: warned at %v, want %v", name, warnedAt, test.want)
			}
		})
	}
}
