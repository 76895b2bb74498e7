package proto_test

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"ticketing/proto"
	"ticketing/proto/prototest"
)

var (
	holderJ1 = []byte("j1")
	keyA     = []byte("a")
)

// goldenJobRequests and the two maps below it are the frames of testdata/jobs.txt.
var goldenJobRequests = map[string]proto.Request{
	"c pool": {Op: 'S', WaitMillis: 1500, LeaseMillis: 30_000, Owner: 7, Limit: 1, Take: 2, Key: keyA, Keys: []byte("a b c")},
	"c holder": {
		Op: 'S', LeaseMillis: 30_000, Owner: 7, Limit: 3, Try: 10, Take: 1, HolderID: holderJ1, Key: keyA, Keys: keyA, Note: []byte("x y"),
	},
	"c pool and holder": {
		Op: 'S', WaitMillis: proto.WaitForever, LeaseMillis: 30_000, Owner: 7, Limit: 1, Take: 1,
		HolderID: holderJ1, Key: keyA, Keys: []byte("a b"), Note: holderJ1,
	},
	"c renew by holder": {Op: 'U', LeaseMillis: 30_000, Owner: 7, HolderID: holderJ1, Key: keyA, Keys: []byte("a b")},
	"c find by holder":  {Op: 'O', Owner: 7, HolderID: holderJ1, Key: keyA, Keys: keyA},
}

var goldenReceipts = map[string]proto.Receipt{
	"s receipt":               {Keys: []byte("a c"), RemainingMillis: 30_000},
	"s receipt, pinned place": {Keys: keyA, RemainingMillis: 2570, HasPlace: true, Place: 10, Pinned: true},
}

var goldenJobObstacles = map[string]proto.Obstacle{
	"s superseded":      proto.ObstacleSuperseded,
	"s holder conflict": proto.ObstacleHolderConflict,
	"s nothing held":    proto.ObstacleNothingHeld,
}

func appendJobRequest(b []byte, r *proto.Request) []byte {
	switch r.Op {
	case proto.OpRenewHolder:
		return proto.AppendRenewHolder(b, r.Owner, r.LeaseMillis, r.HolderID, r.Keys)
	case proto.OpFindHolder:
		return proto.AppendFindHolder(b, r.Owner, r.HolderID, r.Keys)
	}
	return proto.AppendAcquireJob(b, r)
}

// checkJobRequest requires wire to be one whole frame that is read as want, and each part of it to ask for more.
func checkJobRequest(t *testing.T, wire []byte, want proto.Request) {
	t.Helper()
	got := usedRequest()
	for cut := range len(wire) {
		if n, reason := proto.ParseJobRequest(wire[:cut], &got); n != 0 || reason != "" {
			t.Fatalf("cut at %d: n = %d, reason %q", cut, n, reason)
		}
	}
	if n, reason := proto.ParseJobRequest(wire, &got); n != len(wire) || reason != "" || !equalRequests(got, want) {
		t.Errorf("n = %d of %d, reason %q\ngot  %+v\nwant %+v", n, len(wire), reason, got, want)
	}
}

// checkReceipt is checkJobRequest for a G frame.
func checkReceipt(t *testing.T, wire []byte, token, request uint64, want proto.Receipt) {
	t.Helper()
	reply := usedReply()
	got := goldenReceipts["s receipt, pinned place"]
	for cut := range len(wire) {
		if n, ok := proto.ParseJobReply(wire[:cut], &reply, new(proto.Inspection), &got); n != 0 || !ok {
			t.Fatalf("cut at %d: n = %d, ok %v", cut, n, ok)
		}
	}
	if n, ok := proto.ParseJobReply(wire, &reply, new(proto.Inspection), &got); n != len(wire) || !ok {
		t.Errorf("n = %d of %d, ok %v", n, len(wire), ok)
	}
	firstKey, _, _ := bytes.Cut(want.Keys, []byte(" "))
	if !equalReplies(reply, proto.Reply{Op: 'G', Token: token, Owner: request, Text: firstKey}) || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %+v\nwant %+v", reply, got, want)
	}
}

func TestJobFramesHaveTheirGoldenBytes(t *testing.T) {
	golden := prototest.GoldenIn(t, "testdata/jobs.txt")
	if want := len(goldenJobRequests) + len(goldenReceipts) + len(goldenJobObstacles); len(golden) != want {
		t.Errorf("the file has %d frames, and the test %d", len(golden), want)
	}
	for name, r := range goldenJobRequests {
		prototest.EqualBytes(t, appendJobRequest(nil, &r), golden[name])
		checkJobRequest(t, golden[name], r)
	}
	for name, receipt := range goldenReceipts {
		prototest.EqualBytes(t, proto.AppendReceipt(nil, 42, 7, &receipt), golden[name])
		checkReceipt(t, golden[name], 42, 7, receipt)
	}
	for name, obstacle := range goldenJobObstacles {
		prototest.EqualBytes(t, proto.AppendRefused(nil, 7, keyA, &proto.Refusal{Obstacle: obstacle}), golden[name])
	}
}

// longestKeys returns count ascending keys of the greatest length, with spaces between them.
func longestKeys(count int) []byte {
	var keys []string
	for i := range count {
		keys = append(keys, fmt.Sprintf("%0*d", proto.KeyMaxBytes, i))
	}
	return []byte(strings.Join(keys, " "))
}

func TestLongestJobFramesFit(t *testing.T) {
	keys := longestKeys(proto.PoolMaxKeys)
	r := proto.Request{
		Op: 'S', LeaseMillis: 50, Owner: tens, Limit: 1, Take: proto.SetMaxKeys, Keys: keys, Key: keys[:proto.KeyMaxBytes],
		HolderID: bytes.Repeat(k, proto.KeyMaxBytes), Note: bytes.Repeat(k, proto.NoteMaxBytes),
	}
	checkJobRequest(t, proto.AppendAcquireJob(nil, &r), r)
	receipt := proto.Receipt{Keys: longestKeys(proto.SetMaxKeys)}
	checkReceipt(t, proto.AppendReceipt(nil, tens, tens, &receipt), tens, tens, receipt)
}

func TestInvalidJobRequestsAreSkippedWithTheirReason(t *testing.T) {
	acquire := func(change func(*proto.Request)) []byte {
		r := goldenJobRequests["c pool"]
		change(&r)
		return proto.AppendAcquireJob(nil, &r)
	}
	unknownHolderFlag := acquire(func(*proto.Request) {})
	unknownHolderFlag[23] = 2
	withNote := proto.AppendFindHolder(nil, 7, holderJ1, []byte("a b"))
	withNote[9] = 1 // the count of keys
	for name, c := range map[string]struct {
		wire []byte
		want proto.Reason
	}{
		"take 0":              {acquire(func(r *proto.Request) { r.Take = 0 }), proto.BadKey},
		"take above the keys": {acquire(func(r *proto.Request) { r.Take = 4 }), proto.BadKey},
		"take 17":             {acquire(func(r *proto.Request) { r.Take = 17; r.Keys = longestKeys(20) }), proto.BadKey},
		"65 keys":             {acquire(func(r *proto.Request) { r.Keys = longestKeys(65) }), proto.BadKey},
		"unsorted keys":       {acquire(func(r *proto.Request) { r.Keys = []byte("a c b") }), proto.BadKey},
		"pool of semaphores":  {acquire(func(r *proto.Request) { r.Limit = 2 }), proto.BadKey},
		"shared pool":         {acquire(func(r *proto.Request) { r.Limit = 0 }), proto.BadKey},
		"long holder ID":      {acquire(func(r *proto.Request) { r.HolderID = bytes.Repeat(k, 129) }), proto.BadKey},
		"unknown holder flag": {unknownHolderFlag, proto.BadKey},
		"short lease":         {acquire(func(r *proto.Request) { r.LeaseMillis = 49 }), proto.BadLease},
		"short renewal":       {proto.AppendRenewHolder(nil, 7, 49, holderJ1, keyA), proto.BadLease},
		"empty holder ID":     {proto.AppendRenewHolder(nil, 7, 50, nil, keyA), proto.BadKey},
		"find without keys":   {proto.AppendFindHolder(nil, 7, holderJ1, nil), proto.BadKey},
		"find with a note":    {withNote, proto.BadKey},
	} {
		got := usedRequest()
		n, reason := proto.ParseJobRequest(c.wire, &got)
		if n != len(c.wire) || reason != c.want || !equalRequests(got, proto.Request{Op: proto.Op(c.wire[0])}) {
			t.Errorf("%s: n = %d of %d, reason %q, %+v", name, n, len(c.wire), reason, got)
		}
	}
}

func TestOlderParsersDoNotKnowJobFrames(t *testing.T) {
	for name, r := range goldenJobRequests {
		if n, reason := proto.ParseInspectRequest(appendJobRequest(nil, &r), new(proto.Request)); n != 0 || reason != proto.BadFrame {
			t.Errorf("%s: n = %d, reason %q", name, n, reason)
		}
	}
	wire := proto.AppendReceipt(nil, 42, 7, &proto.Receipt{Keys: keyA})
	if n, ok := proto.ParseInspectReply(wire, new(proto.Reply), new(proto.Inspection)); n != 0 || ok {
		t.Errorf("reply: n = %d, ok %v", n, ok)
	}
}

func TestJobFramesDoNotAllocate(t *testing.T) {
	b := make([]byte, 0, 256)
	var parsed proto.Request
	for name, r := range goldenJobRequests {
		noAllocs(t, name, func() { proto.ParseJobRequest(appendJobRequest(b, &r), &parsed) })
	}
	var reply proto.Reply
	for name, receipt := range goldenReceipts {
		noAllocs(t, name, func() { proto.ParseJobReply(proto.AppendReceipt(b, 42, 7, &receipt), &reply, nil, &receipt) })
	}
}

// A job request that is accepted must be one that the table can take, and all else must be read as before.
func FuzzParseJobRequest(f *testing.F) {
	for _, r := range goldenJobRequests {
		f.Add(appendJobRequest(nil, &r))
	}
	for _, g := range goldenRequests() {
		f.Add(g.wire)
	}
	f.Fuzz(func(t *testing.T, stream []byte) {
		got := usedRequest()
		n, reason := proto.ParseJobRequest(stream, &got)
		if len(stream) == 0 || !strings.Contains("SUO", string(stream[:1])) {
			want := usedRequest()
			wantN, wantReason := proto.ParseInspectRequest(stream, &want)
			if n != wantN || reason != wantReason || n > 0 && !equalRequests(got, want) {
				t.Fatalf("got %d, %q, %+v\nwant %d, %q, %+v", n, reason, got, wantN, wantReason, want)
			}
			return
		}
		if n == 0 || reason != "" {
			return
		}
		keys := bytes.Split(got.Keys, []byte(" "))
		for i, key := range keys {
			if !proto.ValidKey(key) || i > 0 && bytes.Compare(keys[i-1], key) >= 0 || i == proto.PoolMaxKeys {
				t.Fatalf("accepted the keys %q", got.Keys)
			}
		}
		take := int(got.Take)
		if got.Op == 'S' && (take < 1 || take > min(len(keys), proto.SetMaxKeys) || take < len(keys) && got.Limit != 1) {
			t.Fatalf("accepted %+v", got)
		}
		checkJobRequest(t, appendJobRequest(nil, &got), got)
	})
}

func FuzzParseJobReply(f *testing.F) {
	for _, receipt := range goldenReceipts {
		f.Add(proto.AppendReceipt(nil, 42, 7, &receipt))
	}
	f.Add(proto.AppendRefused(nil, 7, keyA, &proto.Refusal{Obstacle: proto.ObstacleSuperseded}))
	f.Fuzz(func(t *testing.T, stream []byte) {
		var got, want proto.Reply
		var receipt proto.Receipt
		n, ok := proto.ParseJobReply(stream, &got, new(proto.Inspection), &receipt)
		if !bytes.HasPrefix(stream, []byte("G")) {
			if wantN, wantOK := proto.ParseInspectReply(stream, &want, new(proto.Inspection)); n != wantN || ok != wantOK || !equalReplies(got, want) {
				t.Fatalf("got %d, %v, %+v\nwant %d, %v, %+v", n, ok, got, wantN, wantOK, want)
			}
		} else if n > 0 && ok {
			checkReceipt(t, proto.AppendReceipt(nil, got.Token, got.Owner, &receipt), got.Token, got.Owner, receipt)
		}
	})
}
