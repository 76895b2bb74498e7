package testbed

import (
	"context"
	"testing"
	"time"
)

// Otherwise no partition would reach it.
func TestAJoinerUsesTheLinksOfTheNodeThatItIsToBecome(t *testing.T) {
	t.Parallel()
	s := begin(t, Options{Ticket: "not needed to join"})
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	s.must(s.AwaitSettled(ctx))
	s.must(s.Delay(4, 1, time.Millisecond))
	s.must(s.Operator().Join(ctx, 4, 1, true, false, nil))
	if delayed, _, _ := s.Disturbed(); delayed == 0 {
		t.Error("nothing went over the link from node 4 to node 1")
	}
	s.must(s.Start(4))
	conn, err := s.Dial(ctx, 4) // at its second machine
	s.must(err)
	defer conn.Close()
	if addr := conn.RemoteAddr().String(); addr == s.Addr(4) || s.NodesByAddr()[addr] != 4 {
		t.Errorf("node 4 is at %s, and the clients know %v", addr, s.NodesByAddr())
	}
}
