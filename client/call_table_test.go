package client

import (
	"slices"
	"testing"

	"ticketing/proto"
)

func TestCallsWithOneEchoStayInOrderWhileTheTableGrows(t *testing.T) {
	const calls, ids = 1000, 300
	keys := []string{"a", "b"}
	frameFor := func(i int) *serverFrame {
		return &serverFrame{to: replyKey{id: uint64(i % ids)}, key: []byte(keys[i/ids%2]), answer: answer{op: proto.ReplyReleased}}
	}
	var table callTable
	for i := range calls {
		f := frameFor(i)
		table.add(&call{number: uint64(i), echo: f.to, request: request{op: proto.OpRelease, keys: []string{string(f.key)}}})
	}
	if n := len(slices.Collect(table.all())); n != calls {
		t.Fatalf("all yields %d calls", n)
	}
	for _, key := range slices.Backward(keys) { // so that older calls with another key are passed over
		for i := range calls {
			if f := frameFor(i); string(f.key) == key {
				if cl := table.take(f); cl == nil || cl.number != uint64(i) {
					t.Fatalf("the answer to call %d went to %+v", i, cl)
				}
			}
		}
	}
	if cl := table.take(frameFor(0)); cl != nil {
		t.Errorf("call %d was answered twice", cl.number)
	}
}
