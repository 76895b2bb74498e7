package server

import (
	"slices"
	"testing"
	"time"

	"ticketing/proto/peer"
)

func TestAnApplicantForgetsMembersThatHaveStoppedDialling(t *testing.T) {
	var diallers recentDiallers
	now := time.Now()
	diallers.note(peer.Dialler{Node: 1}, now.Add(-2*diallerRemembered))
	diallers.note(peer.Dialler{Node: 2}, now)
	if got := diallers.list(now); !slices.Equal(got, []peer.Dialler{{Node: 2}}) {
		t.Errorf("it remembers %+v", got)
	}
}
