package main

import "testing"

func TestAMemberRaisesTheTokensToItsFloorOnceItLeads(t *testing.T) {
	t.Parallel()
	c := servingTrio(t)
	c.grant("before")
	c.must(c.Stop(1))
	c.must(c.Start(1, "--token-floor=9000000000000000000"))
	c.must(c.Lead(t.Context(), 1))
	if _, token := c.grant("after"); token <= 9e18 {
		t.Errorf("token %d is not above the floor", token)
	}
}
