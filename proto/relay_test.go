package proto

import (
	"bytes"
	"strings"
	"testing"
)

func TestTheBytesOfTheRelayFrames(t *testing.T) {
	for want, got := range map[string][]byte{
		"Y\x00k\n":          AppendRelayRequest(nil, RelayRequest{Key: []byte("k")}),
		"Y\x01k\n":          AppendRelayRequest(nil, RelayRequest{Key: []byte("k"), WantsReserve: true}),
		"Y\x03k\n":          AppendRelayRequest(nil, RelayRequest{Key: []byte("k"), WantsReserve: true, MayWatch: true}),
		"Ya:1\n":            AppendRelayReply(nil, RelayReply{Leader: "a:1"}),
		"Ya:1 it is full\n": AppendRelayReply(nil, RelayReply{Leader: "a:1", Refusal: "it is full"}),
	} {
		if string(got) != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestRelayFramesThatAreRefused(t *testing.T) {
	for frame, want := range map[string]Reason{
		"Y\x00\n": BadKey, "Y\x00a b\n": BadKey, "R\x00k\n": BadFrame, "Y\x00" + strings.Repeat("k", LineMaxBytes): BadFrame,
	} {
		if _, reason := ParseRelayRequest([]byte(frame), new(RelayRequest)); reason != want {
			t.Errorf("%q: got %q, want %q", frame, reason, want)
		}
	}
	for _, frame := range []string{"Y\n", "Y full\n", "Ma:1\n", "Ya:1 " + strings.Repeat("x", RelayReplyMaxBytes)} {
		if _, ok := ParseRelayReply([]byte(frame), new(RelayReply)); ok {
			t.Errorf("%q is accepted", frame)
		}
	}
}

// A frame that is accepted is incomplete without its last byte, and means the same when it is written again.
func FuzzRelayFrames(f *testing.F) {
	for _, frame := range []string{"Y\x01k\n", "Y\nk\n", "Ya:1\n", "Ya:1 it is full\nN"} {
		f.Add([]byte(frame))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var request, requestAgain RelayRequest
		if n, reason := ParseRelayRequest(b, &request); n > 0 && reason == "" {
			ParseRelayRequest(AppendRelayRequest(nil, request), &requestAgain)
			cut, _ := ParseRelayRequest(b[:n-1], new(RelayRequest))
			if cut != 0 || !bytes.Equal(request.Key, requestAgain.Key) || request.WantsReserve != requestAgain.WantsReserve || request.MayWatch != requestAgain.MayWatch {
				t.Errorf("%+v becomes %+v, and has %d bytes when it is cut", request, requestAgain, cut)
			}
		}
		var reply, replyAgain RelayReply
		if n, ok := ParseRelayReply(b, &reply); n > 0 && ok {
			ParseRelayReply(AppendRelayReply(nil, reply), &replyAgain)
			if cut, _ := ParseRelayReply(b[:n-1], new(RelayReply)); cut != 0 || reply != replyAgain {
				t.Errorf("%+v becomes %+v, and has %d bytes when it is cut", reply, replyAgain, cut)
			}
		}
	})
}

func TestRelaysAreAnnouncedOnlyWithTheExtendedRequests(t *testing.T) {
	for offer, want := range map[Capabilities]bool{
		{Relays: true}:                 false,
		{Jobs: true}:                   false,
		{Relays: true, Extended: true}: true,
		{Relays: true, Jobs: true, Full: true, MaxLeaseMillis: 5}: true,
	} {
		ch := Challenge{Nonce: offer.Nonce(new([NonceBytes]byte))}
		if ch.Relays() != want || ch.Jobs() != offer.Jobs || ch.Full() != offer.Full || ch.MaxLeaseMillis() != offer.MaxLeaseMillis {
			t.Errorf("%+v has the nonce %s", offer, ch.Nonce)
		}
	}
}

func TestAChallengeCoversThoseThatAnnounceNoOtherRequest(t *testing.T) {
	for _, c := range []struct {
		own, other string
		want       bool
	}{
		{"x.ijr.d.q", "y.ijrfm6000.d.q", true},
		{"x.ijr.d.q", "y.r.q", true},
		{"x.ir.d.q", "y.ijr.d.q", false},
		{"x.ijr.d.q", "y.ijsr.d.q", false},
		{"x.ijsr.d.q", "y.ijr.d.q", true},
		{"x.r.q", "y.r.d.q", false},
		{"x", "y.q", false},
		{"z.ijr.d.q", "y.ijrz.d.q", false}, // a letter of a later release
	} {
		own, other := Challenge{Nonce: []byte(c.own)}, Challenge{Nonce: []byte(c.other)}
		if own.Covers(&other) != c.want {
			t.Errorf("%s covers %s: %v", c.own, c.other, !c.want)
		}
	}
}
