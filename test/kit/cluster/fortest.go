package cluster

import (
	"testing"

	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// ForTest is New for a test. Unless opt says otherwise, the nodes run today's ticketd in a temporary
// directory. They are killed at the end of the test, and their logs are shown if it has failed.
func ForTest(t testing.TB, opt Options) *Cluster {
	t.Helper()
	need.Slow(t)
	if opt.Program == "" {
		opt.Program = Build(t, "ticketing/cmd/ticketd")
	}
	if opt.Dir == "" {
		opt.Dir = t.TempDir()
	}
	c, err := New(opt)
	require.NoError(t, err)
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
		if t.Failed() {
			for _, n := range c.Numbers() {
				t.Logf("log of node %d:\n%s", n, c.Log(n))
			}
		}
	})
	return c
}
