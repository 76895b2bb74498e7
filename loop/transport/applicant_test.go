package transport

import (
	"slices"
	"testing"
	"time"

	"ticketing/proto/peer"
)

func TestAnApplicantForgetsMembersThatHaveStoppedDialling(t *testing.T) {
	p := ApplicantPort{lastDial: map[peer.Dialler]time.Time{{Node: 1}: time.Now().Add(-2 * diallerRemembered), {Node: 2}: time.Now()}}
	if got := p.Diallers(); !slices.Equal(got, []peer.Dialler{{Node: 2}}) {
		t.Errorf("it remembers %+v", got)
	}
}
