package main

import "testing"

func TestAClusterSaysThatItIgnoresAFloor(t *testing.T) {
	t.Parallel()
	c := servingTrio(t)
	c.grant("before")
	c.must(c.Stop(1))
	c.must(c.Start(1, "--token-floor=9000000000000000000"))
	c.awaitLog(1, "--token-floor is ignored", "floor=9000000000000000000")
	if _, token := c.grant("after"); token > 9e18 {
		t.Errorf("token %d is above the floor, so the warning is wrong", token)
	}
}
