package edge_test

import (
	"bytes"
	"testing"

	"ticketing/consensus"
	"ticketing/node/edge"
	"ticketing/node/exchange"
	"ticketing/proto/wire3"
)

// A member can have a number above five after changes of the members, and wire 3 has five slots.
func TestWire3CallsALeaderWithoutASlotUnknown(t *testing.T) {
	for leader, slot := range map[consensus.NodeID]uint8{1: 0, 5: 4, 6: wire3.NoSlot, consensus.MaxMembers: wire3.NoSlot} {
		view := &exchange.View{Leader: leader}
		got := edge.V3{}.Append(nil, &exchange.Answer{ID: 9, Result: exchange.Moved}, nil, view)
		got = edge.V3{}.Append(got, &exchange.Answer{Result: exchange.LeaderChanged}, nil, view)
		if want := wire3.AppendLeader(wire3.AppendMoved(nil, 9, slot), slot); !bytes.Equal(got, want) {
			t.Errorf("leader %d: got %x, want %x", leader, got, want)
		}
	}
}
