package proto_test

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"ticketing/proto"
	"ticketing/proto/prototest"
)

const watchedToken = 2570

var goldenWatches = map[string]proto.Seen{
	"c first watch": {State: proto.ObstacleUnseen},
	"c watch free":  {},
	"c watch held":  {State: proto.ObstacleHeld, Holders: 10, Token: watchedToken},
}

var goldenWatched = map[string]proto.Refusal{
	"s free":           {},
	"s held":           {Obstacle: proto.ObstacleHeld, Holders: 10, HeldMillis: 1500, RemainingMillis: 30_000, Address: []byte("h:1"), Note: []byte("x y")},
	"s done":           {Obstacle: proto.ObstacleDone, Holders: 1, HeldMillis: 1500, RemainingMillis: 30_000, Note: []byte("x y")},
	"s waiting period": {Obstacle: proto.ObstacleWaitingPeriod, Holders: 1, HeldMillis: 1500, RemainingMillis: 30_000, Address: []byte("h:1")},
	"s denied":         {Obstacle: proto.ObstacleDenied},
	"s busy":           {Obstacle: proto.ObstacleBusy},
}

func TestTheBytesOfTheWatchFrames(t *testing.T) {
	golden, key := prototest.GoldenIn(t, "testdata/watches.txt"), []byte("a")
	if len(golden) != len(goldenWatches)+len(goldenWatched) {
		t.Errorf("the file has %d frames", len(golden))
	}
	for name, seen := range goldenWatches {
		wire, want := golden[name], proto.WatchRequest{Number: 7, Seen: seen, Key: key}
		prototest.EqualBytes(t, proto.AppendWatch(nil, want), wire)
		var got proto.WatchRequest
		for cut := range wire {
			if n, reason := proto.ParseWatchRequest(wire[:cut], &got); n != 0 || reason != "" {
				t.Errorf("%s, cut at %d: %d bytes, %q", name, cut, n, reason)
			}
		}
		if n, reason := proto.ParseWatchRequest(wire, &got); n != len(wire) || reason != "" || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %d bytes, %q", name, got, n, reason)
		}
		if _, reason := proto.ParseStampRequest(wire, new(proto.Request)); reason != proto.BadFrame {
			t.Errorf("%s: a server without watches says %q", name, reason)
		}
	}
	for name, want := range goldenWatched {
		wire, token := golden[name], uint64(min(want.Holders, 1))*watchedToken
		prototest.EqualBytes(t, proto.AppendWatched(nil, 7, token, key, &want), wire)
		var got proto.Reply
		var found proto.Inspection
		for cut := range wire {
			if n, ok := proto.ParseWatchReply(wire[:cut], &got, &found, nil); n != 0 || !ok {
				t.Errorf("%s, cut at %d: %d bytes, %v", name, cut, n, ok)
			}
		}
		n, ok := proto.ParseWatchReply(wire, &got, &found, nil)
		if n != len(wire) || !ok || !equalReplies(got, proto.Reply{Op: 'F', Owner: 7, Token: token, Text: key}) || !reflect.DeepEqual(found.Refusal, want) {
			t.Errorf("%s: %+v and %+v, %d bytes, %v", name, got, found, n, ok)
		}
	}
}

func TestWatchesThatAreRefused(t *testing.T) {
	header := "F" + strings.Repeat("\n", 21)
	for frame, want := range map[string]proto.Reason{
		header + "\n": proto.BadKey, header + "a b\n": proto.BadKey, "Ik\n": proto.BadFrame, header + strings.Repeat("k", proto.LineMaxBytes): proto.BadFrame,
	} {
		if _, reason := proto.ParseWatchRequest([]byte(frame), new(proto.WatchRequest)); reason != want {
			t.Errorf("%q: got %q, want %q", frame, reason, want)
		}
	}
}

func TestWatchesAreAnnouncedOnlyWithStamps(t *testing.T) {
	for offer, want := range map[proto.Capabilities]bool{
		{Watches: true, Jobs: true}: false,
		{Stamps: true}:              false,
		{Watches: true, Stamps: true, Relays: true, Full: true, MaxLeaseMillis: 5}: true,
	} {
		ch := proto.Challenge{Nonce: offer.Nonce(new([proto.NonceBytes]byte))}
		if ch.Watches() != want || ch.Relays() != offer.Relays || ch.Full() != offer.Full || ch.MaxLeaseMillis() != offer.MaxLeaseMillis {
			t.Errorf("%+v has the nonce %s", offer, ch.Nonce)
		}
	}
}

// A request that is accepted has only one form, and is incomplete without its last byte.
func FuzzParseWatchRequest(f *testing.F) {
	for _, seen := range goldenWatches {
		f.Add(proto.AppendWatch(nil, proto.WatchRequest{Number: 10, Seen: seen, Key: []byte("k")}))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var r proto.WatchRequest
		if n, reason := proto.ParseWatchRequest(b, &r); n > 0 && reason == "" {
			cut, _ := proto.ParseWatchRequest(b[:n-1], new(proto.WatchRequest))
			if cut != 0 || !proto.ValidKey(r.Key) || !bytes.Equal(proto.AppendWatch(nil, r), b[:n]) {
				t.Errorf("%q becomes %+v, and has %d bytes when it is cut", b[:n], r, cut)
			}
		}
	})
}

// A reply that is accepted means the same when it is written again, and is incomplete without its last byte.
func FuzzParseWatchReply(f *testing.F) {
	for _, found := range goldenWatched {
		f.Add(proto.AppendWatched(nil, 10, watchedToken, []byte("k"), &found))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var r, again proto.Reply
		var found, foundAgain proto.Inspection
		if n, ok := proto.ParseWatchReply(b, &r, &found, new(proto.Receipt)); n > 0 && ok && r.Op == proto.ReplyWatched {
			proto.ParseWatchReply(proto.AppendWatched(nil, r.Owner, r.Token, r.Text, &found.Refusal), &again, &foundAgain, nil)
			cut, _ := proto.ParseWatchReply(b[:n-1], new(proto.Reply), new(proto.Inspection), nil)
			if cut != 0 || !equalReplies(r, again) || !reflect.DeepEqual(found, foundAgain) {
				t.Errorf("%+v and %+v become %+v and %+v, with %d bytes when cut", r, found, again, foundAgain, cut)
			}
		}
	})
}
