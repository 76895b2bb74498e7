package consensus

import (
	"fmt"
	"math"
	"strings"
	"testing"
)

func TestTheLastValidMessageOfEachKindIsAcceptedAndTheNextIsNot(t *testing.T) {
	b := Ballot{Round: 7, Node: 2}
	entries := func(first Slot, n int, kind Kind, payload []byte) (list []Entry) {
		for i := range n {
			list = append(list, Entry{Slot: first + Slot(i), Ballot: b, Kind: kind, Payload: payload})
		}
		return list
	}
	promise := func(from, last, first Slot, n int) Message {
		return Message{Type: MsgPromise, Slot: from, Last: last, Entries: entries(first, n, KindCommands, nil)}
	}
	accept := func(first Slot, n int, kind Kind, payload []byte) Message {
		return Message{Type: MsgAccept, Ballot: b, Slot: first - 1, Entries: entries(first, n, kind, payload)}
	}
	replace := func(n NodeID, extra ...byte) Message {
		return accept(1, 1, KindReplace, append(encodeReplacement(n, StoreID{}), extra...))
	}
	huge := make([]byte, MaxPayload+1)
	for i, pair := range [][2]Message{
		{promise(5, 4, 0, 0), promise(5, 3, 0, 0)},
		{promise(5, 9, 5, 1), promise(5, 9, 4, 1)},
		{promise(5, 9, 8, 2), promise(5, 9, 8, 3)},
		{accept(1, 1, KindCommands, nil), accept(0, 1, KindCommands, nil)},
		{accept(math.MaxUint64, 1, KindCommands, nil), accept(math.MaxUint64, 2, KindCommands, nil)},
		{accept(1, 1, KindCommands, nil), accept(1, 1, 0, nil)},
		{accept(1, 1, KindCommands, huge[1:]), accept(1, 1, KindCommands, huge)},
		{replace(1), replace(0)},
		{replace(maxFounders), replace(maxFounders + 1)},
		{replace(1), replace(1, 0)},
	} {
		_, valid := DecodeMessage(2, AppendMessage(nil, &pair[0]))
		if _, invalid := DecodeMessage(2, AppendMessage(nil, &pair[1])); valid != nil || invalid == nil {
			t.Errorf("pair %d: %v, and %v", i, valid, invalid)
		}
	}
}

// A count is checked before memory is allocated for it.
func TestTheErrorNamesTheFirstThingThatIsWrongWithAMessage(t *testing.T) {
	accept := AppendMessage(nil, &Message{Type: MsgAccept})
	chunk := AppendMessage(nil, &Message{Type: MsgChunk})
	huge := "\xff\xff\xff\xff"
	for body, want := range map[string]string{
		string([]byte{byte(MsgPreVoteAnswer), 2}):                       "neither 0 nor 1",
		string(accept[:len(accept)-4]) + huge + strings.Repeat("x", 99): "truncated",
		string(chunk[:len(chunk)-4]) + huge:                             "exceeds the maximum",
		string(chunk) + "x":                                             "trailing bytes",
		"\x00":                                                          "unknown type",
	} {
		if _, err := DecodeMessage(2, []byte(body)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%x: got %v, want %q", body, err, want)
		}
	}
}

func TestAHelloNeedsAValidSenderAndAWholeHistory(t *testing.T) {
	valid := Hello{Node: maxFounders, Store: StoreID{1}, State: MemberLearner, Self: LastSeen{Incarnation: 1}}
	for i, tc := range []struct {
		change func(*Hello)
		ok     bool
	}{
		{func(*Hello) {}, true},
		{func(h *Hello) { h.Node, h.State = 1, MemberUnformed }, true},
		{func(h *Hello) { h.Node = 0 }, false},
		{func(h *Hello) { h.Node++ }, false},
		{func(h *Hello) { h.State = 0 }, false},
		{func(h *Hello) { h.State++ }, false},
		{func(h *Hello) { h.Store = StoreID{} }, false},
		{func(h *Hello) { h.Self.Incarnation = 0 }, false},
	} {
		h := valid
		tc.change(&h)
		if got, err := DecodeHello(AppendHello(nil, &h)); (err == nil) != tc.ok || tc.ok && got != h {
			t.Errorf("case %d: %v", i, err)
		}
	}
	bare := AppendHello(nil, &valid)
	for size := range len(bare) + 8*processHistoryLen + 9 {
		body := []byte((string(bare) + strings.Repeat("x", size))[:size])
		history := size - len(bare)
		_, err := DecodeHello(body)
		if ok := history >= 0 && history%8 == 0 && history <= 8*processHistoryLen; ok != (err == nil) {
			t.Errorf("with %d bytes of history: %v", history, err)
		}
	}
	if _, err := DecodeHello(append(bare, make([]byte, 8)...)); err == nil {
		t.Error("a history with padding is accepted")
	}
}

func TestWhatAMessageShowsOfItsConnection(t *testing.T) {
	answers := map[MessageType]bool{MsgPreVoteAnswer: true, MsgPromise: true, MsgAccepted: true, MsgHeartbeatResponse: true, MsgNack: true, MsgChunk: true}
	for kind := range MessageType(len(layouts)) {
		m := Message{Type: kind, Data: make([]byte, 100), Entries: []Entry{{Payload: make([]byte, 10)}, {}}}
		if m.IsAnswer() != answers[kind] || m.Size() != 110+2*entryOverhead {
			t.Errorf("type %d: an answer: %t, size %d", kind, m.IsAnswer(), m.Size())
		}
	}
}

// These words are in the HTTP routes and the output of ticket status.
func TestTheNamesOfRolesAndStates(t *testing.T) {
	got := fmt.Sprint(RoleFollower, RoleCandidate, RoleLeader, RoleLearner, MemberUnformed, MemberVoter, MemberLearner)
	if want := "follower candidate leader learner unformed voter learner"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
