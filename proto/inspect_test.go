package proto_test

import (
	"bytes"
	"reflect"
	"testing"

	"ticketing/proto"
)

// goldenInspections are the I frames of testdata/frames.txt, all for request 7 and the key k.
var goldenInspections = map[string]proto.Inspection{
	"inspected":                 {Refusal: goldenRefusals["refused"], Waiters: 10},
	"inspected, done":           {Refusal: goldenRefusals["refused, no note"]},
	"inspected, no address":     {Refusal: goldenRefusals["refused, no address"]},
	"inspected, free":           {},
	"inspected, reserved":       {Refusal: proto.Refusal{Obstacle: proto.ObstacleReserved}, Waiters: 3},
	"inspected, denied":         {Refusal: proto.Refusal{Obstacle: proto.ObstacleDenied}},
	"inspected, waiting period": {Refusal: proto.Refusal{Obstacle: proto.ObstacleWaitingPeriod, RemainingMillis: 1500}},

	"inspected, after an outage": {Refusal: goldenRefusals["refused, after an outage"]},
}

// checkInspection requires wire to be one whole I frame, and each part of it to ask for more.
func checkInspection(t *testing.T, wire []byte, request uint64, key []byte, want proto.Inspection) {
	t.Helper()
	r, found := usedReply(), goldenInspections["inspected"]
	for cut := range len(wire) {
		if n, ok := proto.ParseInspectReply(wire[:cut], &r, &found); n != 0 || !ok {
			t.Fatalf("cut at %d: n = %d, ok %v", cut, n, ok)
		}
	}
	if n, ok := proto.ParseInspectReply(wire, &r, &found); n != len(wire) || !ok || n > proto.RefusedMaxBytes {
		t.Errorf("n = %d of %d, ok %v", n, len(wire), ok)
	}
	if !equalReplies(r, proto.Reply{Op: 'I', Owner: request, Text: key}) || !reflect.DeepEqual(found, want) {
		t.Errorf("got %+v, %+v\nwant %+v", r, found, want)
	}
}

func TestLongestInspectionFits(t *testing.T) {
	found := proto.Inspection{Waiters: 1<<32 - 1}
	found.Address, found.Note = bytes.Repeat(k, proto.TextMaxBytes), bytes.Repeat(k, proto.NoteMaxBytes)
	key := bytes.Repeat(k, proto.KeyMaxBytes)
	checkInspection(t, proto.AppendInspected(nil, tens, key, &found), tens, key, found)
}

func TestOlderParsersDoNotKnowInspect(t *testing.T) {
	if n, reason := proto.ParseDetailedRequest(proto.AppendInspect(nil, 7, k), new(proto.Request)); n != 0 || reason != proto.BadFrame {
		t.Errorf("request: n = %d, reason %q", n, reason)
	}
	if n, ok := proto.ParseDetailedReply(proto.AppendInspected(nil, 7, k, &proto.Inspection{}), new(proto.Reply), new(proto.Refusal)); n != 0 || ok {
		t.Errorf("reply: n = %d, ok %v", n, ok)
	}
}

// I must be read exactly as W is, and all else as before.
func FuzzParseInspectRequest(f *testing.F) {
	for _, g := range goldenRequests() {
		f.Add(g.wire)
	}
	f.Fuzz(func(t *testing.T, stream []byte) {
		got, want := usedRequest(), usedRequest()
		n, reason := proto.ParseInspectRequest(stream, &got)
		if rest, isInspect := bytes.CutPrefix(stream, []byte("I")); isInspect {
			stream, got.Op = append([]byte("W"), rest...), proto.OpWithdraw
		}
		wantN, wantReason := proto.ParseDetailedRequest(stream, &want)
		if n != wantN || reason != wantReason || n > 0 && !equalRequests(got, want) {
			t.Fatalf("got %d, %q, %+v\nwant %d, %q, %+v", n, reason, got, wantN, wantReason, want)
		}
	})
}

func FuzzParseInspectReply(f *testing.F) {
	for _, found := range goldenInspections {
		f.Add(proto.AppendInspected(nil, 7, k, &found))
		f.Add(proto.AppendRefused(nil, 7, k, &found.Refusal))
	}
	f.Fuzz(func(t *testing.T, stream []byte) {
		var got, want proto.Reply
		var found proto.Inspection
		n, ok := proto.ParseInspectReply(stream, &got, &found)
		if !bytes.HasPrefix(stream, []byte("I")) {
			var why proto.Refusal
			wantN, wantOK := proto.ParseDetailedReply(stream, &want, &why)
			if n != wantN || ok != wantOK || !equalReplies(got, want) || !reflect.DeepEqual(found.Refusal, why) {
				t.Fatalf("got %d, %v, %+v, %+v\nwant %d, %v, %+v, %+v", n, ok, got, found, wantN, wantOK, want, why)
			}
		} else if n > 0 && ok {
			checkInspection(t, proto.AppendInspected(nil, got.Owner, got.Text, &found), got.Owner, got.Text, found)
		}
	})
}
