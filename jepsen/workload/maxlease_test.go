package workload

import (
	"testing"
	"time"

	"ticketing/jepsen/record"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
	"ticketing/test/model/history"
)

// A server refuses a longer lease with an answer that would look wrong to the checks.
func TestNoRequestExceedsTheLowestMaxLease(t *testing.T) {
	t.Parallel()
	s := &single{}
	s.begin(t, "--memory")
	c := Start(s, Options{
		Seed: need.Seed(t), Start: time.Now(), Names: Names, Clients: 16, Fingerprint: s.fingerprint(), DialHTTP: s.dialHTTP,
		MaxLease: MaxLeaseLeast,
	})
	require.Eventually(t, "many leases were renewed", func() bool { return count(c.soFar().Ops, outcome(history.Kept)) >= 50 })
	r, _ := breakOff(t, c)
	tooLong := func(o *record.Op) bool {
		return max(o.LeaseTime(), time.Duration(o.DelayMillis)*time.Millisecond) > MaxLeaseLeast
	}
	if n := count(r.Ops, tooLong); n > 0 {
		t.Errorf("%d requests exceed the limit", n)
	}
}
