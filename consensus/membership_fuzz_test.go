package consensus

import (
	"bytes"
	"testing"
)

// FuzzDecodeMembership: a record has one encoding.
func FuzzDecodeMembership(f *testing.F) {
	r := MembershipRecord{State: MemberVoter, Incarnation: 1, Process: 7, At: 9}
	r.Stores[0], r.LastSeen[1] = StoreID{1}, LastSeen{Incarnation: 2, Process: 3, Promised: Ballot{Round: 4, Node: 1}, Last: 5}
	for process := range uint64(3) {
		f.Add(AppendMembership(nil, &r))
		r.begin(process + 10)
	}
	withList := sampleMembershipWithList()
	f.Add(AppendMembership(nil, &withList))
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, err := DecodeMembership(b); err == nil && !bytes.Equal(AppendMembership(nil, &r), b) {
			t.Errorf("%x is %+v, which is written as %x", b, r, AppendMembership(nil, &r))
		}
	})
}
