package proto_test

import (
	"bytes"
	"testing"

	"ticketing/proto"
	"ticketing/proto/prototest"
)

const goldenTime = 2570

func stamped(r proto.Request) proto.Request {
	r.Op, r.Stamp = proto.OpAcquireStamped, goldenTime
	return r
}

// goldenStampRequests are the requests of testdata/stamps.txt.
var goldenStampRequests = map[string]proto.Request{
	"c ask time":       {Op: 'C', Owner: 7},
	"c stamped pool":   stamped(goldenJobRequests["c pool"]),
	"c stamped holder": stamped(goldenJobRequests["c holder"]),
}

func appendStampRequest(r *proto.Request) []byte {
	if r.Op == proto.OpAskTime {
		return proto.AppendAskTime(nil, r.Owner)
	}
	return proto.AppendAcquireJob(nil, r)
}

// checkStampRequest is checkJobRequest for C and V, which a server without stamps must not know.
func checkStampRequest(t *testing.T, wire []byte, want proto.Request) {
	t.Helper()
	got := usedRequest()
	for cut := range len(wire) {
		if n, reason := proto.ParseStampRequest(wire[:cut], &got); n != 0 || reason != "" {
			t.Fatalf("cut at %d: n = %d, reason %q", cut, n, reason)
		}
	}
	if n, reason := proto.ParseStampRequest(wire, &got); n != len(wire) || reason != "" || !equalRequests(got, want) {
		t.Errorf("n = %d of %d, reason %q\ngot  %+v\nwant %+v", n, len(wire), reason, got, want)
	}
	if _, reason := proto.ParseJobRequest(wire, &got); reason != proto.BadFrame {
		t.Errorf("without stamps, the reason is %q", reason)
	}
}

func TestStampFramesHaveTheirGoldenBytes(t *testing.T) {
	golden := prototest.GoldenIn(t, "testdata/stamps.txt")
	if want := len(goldenStampRequests) + 1; len(golden) != want {
		t.Errorf("the file has %d frames, and the test %d", len(golden), want)
	}
	for name, r := range goldenStampRequests {
		prototest.EqualBytes(t, appendStampRequest(&r), golden[name])
		checkStampRequest(t, golden[name], r)
	}
	wire, got := golden["s time"], usedReply()
	prototest.EqualBytes(t, proto.AppendTime(nil, 7, goldenTime), wire)
	for cut := range len(wire) {
		if n, ok := proto.ParseStampReply(wire[:cut], &got, new(proto.Inspection), nil); n != 0 || !ok {
			t.Fatalf("cut at %d: n = %d, ok %v", cut, n, ok)
		}
	}
	if n, ok := proto.ParseStampReply(wire, &got, nil, nil); n != len(wire) || !ok || !equalReplies(got, proto.Reply{Op: 'C', Owner: 7, Token: goldenTime}) {
		t.Errorf("n = %d of %d, ok %v, got %+v", n, len(wire), ok, got)
	}
}

func TestTheLongestStampedAcquireFits(t *testing.T) {
	keys := longestKeys(proto.PoolMaxKeys)
	r := stamped(proto.Request{
		LeaseMillis: 50, Limit: 1, Take: proto.SetMaxKeys, Keys: keys, Key: keys[:proto.KeyMaxBytes],
		HolderID: bytes.Repeat(k, proto.KeyMaxBytes), Note: bytes.Repeat(k, proto.NoteMaxBytes),
	})
	checkStampRequest(t, proto.AppendAcquireJob(nil, &r), r)
}

func TestTheFramesForTheTimeHaveNoText(t *testing.T) {
	withText := func(frame []byte) []byte { return append(frame[:len(frame)-1], "k\n"...) }
	request := withText(proto.AppendAskTime(nil, 7))
	if n, reason := proto.ParseStampRequest(request, new(proto.Request)); n != len(request) || reason != proto.BadKey {
		t.Errorf("a request with a text gives %d, %q", n, reason)
	}
	for _, reply := range [][]byte{withText(proto.AppendTime(nil, 7, 1)), proto.AppendTime(nil, 7, 0)} {
		if _, ok := proto.ParseStampReply(reply, new(proto.Reply), nil, nil); ok {
			t.Errorf("the reply %q is accepted", reply)
		}
	}
}

// A V must be read as the S that remains without its stamp, and all but V and C as before.
func FuzzParseStampRequest(f *testing.F) {
	for _, r := range goldenStampRequests {
		f.Add(appendStampRequest(&r))
	}
	for _, r := range goldenJobRequests {
		f.Add(appendJobRequest(nil, &r))
	}
	f.Fuzz(func(t *testing.T, stream []byte) {
		got, want := usedRequest(), usedRequest()
		n, reason := proto.ParseStampRequest(stream, &got)
		switch isAccepted := n > 0 && reason == ""; {
		case len(stream) == 0 || stream[0] != 'C' && stream[0] != 'V':
			if wantN, wantReason := proto.ParseJobRequest(stream, &want); n != wantN || reason != wantReason || n > 0 && !equalRequests(got, want) {
				t.Fatalf("got %d, %q, %+v\nwant %d, %q, %+v", n, reason, got, wantN, wantReason, want)
			}
		case isAccepted && got.Op == 'C':
			prototest.EqualBytes(t, proto.AppendAskTime(nil, got.Owner), stream[:n])
		case isAccepted:
			got.Op, got.Stamp = 'S', 0
			checkJobRequest(t, proto.AppendAcquireJob(nil, &got), got)
		}
	})
}

func FuzzParseStampReply(f *testing.F) {
	f.Add(proto.AppendTime(nil, 7, goldenTime))
	f.Add(proto.AppendReceipt(nil, 42, 7, &proto.Receipt{Keys: keyA}))
	f.Fuzz(func(t *testing.T, stream []byte) {
		var got, want proto.Reply
		n, ok := proto.ParseStampReply(stream, &got, new(proto.Inspection), new(proto.Receipt))
		if !bytes.HasPrefix(stream, []byte("C")) {
			if wantN, wantOK := proto.ParseJobReply(stream, &want, new(proto.Inspection), new(proto.Receipt)); n != wantN || ok != wantOK || !equalReplies(got, want) {
				t.Fatalf("got %d, %v, %+v\nwant %d, %v, %+v", n, ok, got, wantN, wantOK, want)
			}
		} else if n > 0 && ok {
			prototest.EqualBytes(t, proto.AppendTime(nil, got.Owner, got.Token), stream[:n])
		}
	})
}
