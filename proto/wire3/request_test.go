package wire3_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"ticketing/proto"
	"ticketing/proto/prototest"
	"ticketing/proto/wire3"
)

// frame is any opcode with any length before any body.
func frame(op byte, length int, body []byte) []byte {
	return append(binary.BigEndian.AppendUint16([]byte{op}, uint16(length)), body...)
}

// mustBreak checks that stream is malformed, and that its prefixes before at are incomplete.
func mustBreak(t *testing.T, what string, stream []byte, at int) {
	t.Helper()
	for n := range len(stream) + 1 {
		r := usedRequest()
		used, code, ok := wire3.ParseRequest(stream[:n], &r)
		if used != 0 || code != 0 || ok != (n < at) {
			t.Errorf("%s, %d of %d bytes: n = %d, code %d, ok %v", what, n, len(stream), used, code, ok)
		}
	}
}

// checkBetweenGoodOnes requires frame to be answered with code, and the frames
// before and behind it to be read as if it were not there.
func checkBetweenGoodOnes(t *testing.T, what string, frame []byte, code wire3.Code) {
	t.Helper()
	stream := wire3.AppendAcquire(nil, 1, 1, 1, k)
	stream = append(stream, frame...)
	stream = wire3.AppendReleaseSet(stream, 3, 42, keysOf("a", "b"))
	got := parseAll(stream)
	if len(got) != 3 || got[0].ID != 1 || got[2].Token != 42 || got[1].code != code || got[1].ID == 0 {
		t.Errorf("%s: want code %d, got %+v", what, code, got)
	}
}

func TestLengthsThatNoFrameHasBreakTheStream(t *testing.T) {
	body := bytes.Repeat([]byte{1}, 1<<16)
	for op, s := range requestShapes {
		longest := s.fixed + s.keys
		for _, length := range []int{0, 1, s.fixed - 1, longest + 1, 65535} {
			mustBreak(t, fmt.Sprintf("%q of %d bytes", op, length), frame(op, length, body[:length])[:min(3+length, 100)], 3)
		}
		for _, length := range []int{s.fixed, longest} {
			checkBetweenGoodOnes(t, fmt.Sprintf("%q of %d bytes", op, length), frame(op, length, body[:length]), judge(op, s, length))
		}
	}
}

// judge is what a body of ones of that length is: a key of ones is good, and so
// is their lease and their token, but a set of one key is none.
func judge(op byte, s shape, length int) wire3.Code {
	if op == 'S' || op == 'G' {
		return wire3.BadKeySet
	}
	if length == s.fixed {
		return wire3.BadKey
	}
	return 0
}

func TestIDZeroBreaksTheStream(t *testing.T) {
	for op, s := range requestShapes {
		body := bytes.Repeat([]byte{1}, s.fixed+1)
		copy(body, make([]byte, 8))
		mustBreak(t, string(op), frame(op, len(body), body), 3+8)
	}
}

func TestUnknownOpcodesBreakTheStreamAtOnce(t *testing.T) {
	for c := range 256 {
		if _, known := requestShapes[byte(c)]; !known {
			mustBreak(t, fmt.Sprintf("%q", byte(c)), []byte{byte(c), 0, 16, 1}, 1)
		}
	}
}

// A client of wire 2, or of another protocol, on this port.
func TestOtherProtocolsBreakTheStream(t *testing.T) {
	older := proto.AppendAcquire(nil, 5, 30, 7, order1) // wait 5 is where the length is
	mustBreak(t, "an older acquire", older, 3)
	mustBreak(t, "an older release", proto.AppendRelease(nil, 1<<60, order1), 3)
	mustBreak(t, "an older keep", proto.AppendKeep(nil, 42, 30, order1), 1)
	mustBreak(t, "a keep-alive", proto.AppendKeepAlive(nil), 1)
	mustBreak(t, "HTTP", []byte("GET / HTTP/1.1\r\n"), 3)
	mustBreak(t, "TLS", []byte{22, 3, 1, 0, 200}, 1)
}

// A wire 3 client on the wire 2 port.
func TestWire2RejectsWire3(t *testing.T) {
	single, alone := wire3.SingleFingerprint(), helloAlone()
	digest := wire3.Digest(nil, &single, &alone)
	stream := wire3.AppendAcquire(digest[:], 1, 5, 30, []byte("a-key-that-is-long-enough"))
	if _, _, ok := proto.ParseChallengeResponse(stream); ok {
		t.Error("the digest and a request are taken for an answer")
	}
	var h wire3.Hello
	challenge := proto.AppendChallenge(nil, bytes.Repeat([]byte{1}, proto.NonceBytes))
	for n := 1; n <= len(challenge); n++ {
		if used, ok := wire3.ParseHello(challenge[:n], &h); used != 0 || ok {
			t.Fatalf("%d bytes of an older challenge: n = %d, ok %v", n, used, ok)
		}
	}
}

func TestKeysAreJudgedAndTheStreamStaysInStep(t *testing.T) {
	for _, key := range []string{
		"k", strings.Repeat("k", 128), "\x00\t\x7f", "a b", "잠금/1", "\U0010ffff",
		"", " ", "a b", "k ", "k\r", "a\nb", "\xff", "k\xec\x9e", "\xc0\xaf", "\xed\xa0\x80",
	} {
		want := wire3.Code(0)
		if !goodKey(key) {
			want = wire3.BadKey
		}
		checkBetweenGoodOnes(t, key, wire3.AppendAcquire(nil, 2, 1, 1, []byte(key)), want)
		checkBetweenGoodOnes(t, key, wire3.AppendRelease(nil, 2, 1, []byte(key)), want)
		keys := keysOf(key, "\xff\xff")
		if want == 0 {
			keys[1] = append(bytes.Clone(keys[0][:min(len(key), 1)]), "~~"...)
			want = sorted(keys)
		}
		checkBetweenGoodOnes(t, key, wire3.AppendAcquireSet(nil, 2, 1, 1, keys), want)
		checkBetweenGoodOnes(t, key, wire3.AppendReleaseSet(nil, 2, 1, keys), want)
	}
}

// sorted is the code of a set of two good keys.
func sorted(keys [][]byte) wire3.Code {
	switch {
	case bytes.Compare(keys[0], keys[1]) >= 0:
		return wire3.BadKeySet
	case !goodKey(string(keys[1])):
		return wire3.BadKey
	}
	return 0
}

func TestAKeyOf129BytesInASetIsABadKey(t *testing.T) {
	long := bytes.Repeat([]byte{'k'}, 129)
	body := append(bytes.Repeat([]byte{1}, 10), 2, 129)
	body = append(append(body, long...), 1, 'z')
	checkBetweenGoodOnes(t, "a set", frame('S', len(body), body), wire3.BadKey)
}

func TestSetsHaveTwoToSixteenKeys(t *testing.T) {
	for count := range 20 {
		body := append(bytes.Repeat([]byte{1}, 16), byte(count))
		for i := range count {
			body = append(body, 1, 'a'+byte(i))
		}
		want := wire3.Code(0)
		if count < 2 || count > 16 {
			want = wire3.BadKeySet
		}
		checkBetweenGoodOnes(t, fmt.Sprint(count, " keys"), frame('G', len(body), body), want)
	}
}

func TestTheFirstErrorIsReported(t *testing.T) {
	unsorted, bad := keysOf("b", "a "), keysOf("a", "b ")
	checkBetweenGoodOnes(t, "set, key, lease", wire3.AppendAcquireSet(nil, 2, 1, 0, unsorted), wire3.BadKeySet)
	checkBetweenGoodOnes(t, "set, key, token", wire3.AppendReleaseSet(nil, 2, 0, unsorted), wire3.BadKeySet)
	checkBetweenGoodOnes(t, "key, lease", wire3.AppendAcquireSet(nil, 2, 1, 0, bad), wire3.BadKey)
	checkBetweenGoodOnes(t, "key, token", wire3.AppendReleaseSet(nil, 2, 0, bad), wire3.BadKey)
	checkBetweenGoodOnes(t, "one key, lease", wire3.AppendAcquire(nil, 2, 1, 251, bad[1]), wire3.BadKey)
	checkBetweenGoodOnes(t, "one key, token", wire3.AppendRelease(nil, 2, 0, bad[1]), wire3.BadKey)
}

func TestEveryLeaseIsJudged(t *testing.T) {
	for lease := range 256 {
		want := wire3.Code(0)
		if lease < 1 || lease > 250 {
			want = wire3.BadLease
		}
		checkBetweenGoodOnes(t, fmt.Sprint("lease ", lease), wire3.AppendAcquire(nil, 2, 0, uint8(lease), k), want)
		checkBetweenGoodOnes(t, fmt.Sprint("lease ", lease), wire3.AppendAcquireSet(nil, 2, 0, uint8(lease), keysOf("a", "b")), want)
	}
}

func TestTheLargestRequests(t *testing.T) {
	keys := largestSet()
	acquire := wire3.AppendAcquireSet(nil, ones64, 255, 250, keys)
	release := wire3.AppendReleaseSet(nil, ones64, ones64, keys)
	if len(acquire) != 2078 || len(release) != 2084 || wire3.RequestMaxBytes != 2084 {
		t.Errorf("%d and %d bytes, at most %d", len(acquire), len(release), wire3.RequestMaxBytes)
	}
	checkBetweenGoodOnes(t, "acquire", acquire, 0)
	checkBetweenGoodOnes(t, "release", release, 0)
}

// largestSet is sixteen keys of 128 bytes.
func largestSet() (keys [][]byte) {
	for i := range byte(16) {
		keys = append(keys, append(bytes.Repeat([]byte{'k'}, 127), 'a'+i))
	}
	return keys
}

func TestKeysAliasTheBufferButCannotGrowIntoIt(t *testing.T) {
	stream := wire3.AppendAcquireSet(nil, 1, 1, 1, keysOf("a", "b"))
	stream = wire3.AppendRelease(stream, 2, 3, k)
	var r wire3.Request
	n, _, _ := wire3.ParseRequest(stream, &r)
	if &r.Keys[1][0] != &stream[n-1] {
		t.Error("the key is a copy")
	}
	for _, key := range r.Keys {
		_ = append(key, "XX"...)
	}
	got := parseAll(stream)
	if len(got) != 2 || got[1].Token != 3 || string(got[0].Keys[1]) != "b" {
		t.Errorf("what stands behind was written over: %+v", got)
	}
}

func TestEncodersRefuseWhatWouldBreakTheStream(t *testing.T) {
	long := bytes.Repeat([]byte{'k'}, 129)
	seventeen := append(largestSet(), k)
	for _, f := range []func(){
		func() { wire3.AppendAcquire(nil, 0, 1, 1, k) },
		func() { wire3.AppendRelease(nil, 0, 1, k) },
		func() { wire3.AppendAcquireSet(nil, 0, 1, 1, keysOf("a", "b")) },
		func() { wire3.AppendReleaseSet(nil, 0, 1, keysOf("a", "b")) },
		func() { wire3.AppendAcquire(nil, 1, 1, 1, long) },
		func() { wire3.AppendRelease(nil, 1, 1, long) },
		func() { wire3.AppendAcquireSet(nil, 1, 1, 1, [][]byte{k, long}) },
		func() { wire3.AppendReleaseSet(nil, 1, 1, seventeen) },
	} {
		prototest.MustPanic(t, f)
	}
}
