package loop

import "testing"

func TestRequestIsAnswered(t *testing.T) {
	ts := start(t, nil)
	c := ts.connect(t)
	if got := c.acquire(7, "k"); got != (reply{Op: 'A', Token: 1, Owner: 7, Text: "k"}) {
		t.Fatalf("got %+v", got)
	}
}
