package loop

import "testing"

func TestHTTPLeavesDescriptorsForOtherClients(t *testing.T) {
	for _, c := range []struct{ maxConns, conns, want, left int }{{30, 0, 20, 10}, {30, 25, 5, 25}, {4, 0, 26, 4}} {
		s := &Server{cfg: Config{MaxConns: c.maxConns}, gate: gate{descriptors: 30}}
		s.gate.conns.Store(int64(c.conns))
		lent := 0
		for s.BorrowDescriptor() {
			lent++
		}
		if s.ReturnDescriptor(); lent != c.want || !s.BorrowDescriptor() || s.ConnsMax() != c.left {
			t.Errorf("%+v: lent %d, and left room for %d clients", c, lent, s.ConnsMax())
		}
	}
}
