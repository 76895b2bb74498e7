package edge

import (
	"testing"

	"ticketing/lock"
	"ticketing/node/exchange"
)

func TestAProbeDoesNotHideAHolder(t *testing.T) {
	r := newTrafficRig()
	c := r.Open(V2{}, Client{})
	for _, step := range []struct {
		result lock.Result
		token  uint64
		holds  bool
	}{
		{lock.Granted, 7, true}, {lock.NotHeld, probeToken, true}, {lock.Released, 7, false},
		{lock.Kept, 8, true}, {lock.NotHeld, 8, false},
	} {
		var d exchange.Delivery
		d.Add(&lock.Outcome{Conn: c.id, Result: step.result, Key: []byte("k"), Token: step.token})
		if r.Deliver(&d); c.MayHoldLock() != step.holds {
			t.Errorf("after %v for token %d, MayHoldLock is %v", step.result, step.token, !step.holds)
		}
	}
}
