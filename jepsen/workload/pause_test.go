package workload

import (
	"slices"
	"testing"

	"ticketing/jepsen/record"
	"ticketing/test/kit/require"
	"ticketing/test/model/history"
)

func TestAStoppedProcessLosesItsLock(t *testing.T) {
	t.Parallel()
	s := &single{}
	s.begin(t, "--memory")
	c := begin(t, s, 1, "short-leases")
	effect, resume := c.Pause()
	require.Eventually(t, "the rival has the lock", func() bool { return effect() != "" })
	require.Eventually(t, "the time for the work is over", func() bool { return c.now() > c.soFar().Facts[0].At+int64(childWork) })
	resumed := c.now()
	if err := resume(); err != nil {
		t.Fatal(err)
	}
	r := finish(t, c)
	wantExplained(t, r, true, false)
	first := r.Facts[0]
	if !slices.ContainsFunc(r.Facts, func(f record.Fact) bool {
		return f.Kind == record.FactRefused && f.Token == first.Token && f.At > resumed
	}) {
		t.Errorf("no write with the stale token was refused: %+v", r.Facts)
	}
}

func TestAttemptsThatReachNoServerAreRecorded(t *testing.T) {
	t.Parallel()
	c := begin(t, &single{}, 2, "contend") // it has no address
	require.Eventually(t, "some attempts", func() bool { return len(c.soFar().Ops) > 3 })
	r := finish(t, c)
	wantExplained(t, r, true, false)
	for _, o := range r.Ops {
		if o.Rejection != "unreachable" || o.Outcome != history.Moved || o.Node != 0 {
			t.Errorf("got %+v", o)
		}
	}
}
