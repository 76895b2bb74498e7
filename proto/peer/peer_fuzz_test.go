package peer

import (
	"bytes"
	"encoding/binary"
	"io"
	"reflect"
	"testing"

	"ticketing/consensus"
)

// FuzzFrames checks that decoding does not depend on segmentation, and round-trips.
func FuzzFrames(f *testing.F) {
	f.Add(samples(), uint16(7))
	f.Fuzz(func(t *testing.T, stream []byte, piece uint16) {
		before := bytes.Clone(stream)
		whole, err := readAll(stream, len(stream))
		cut, cutErr := readAll(stream, int(piece)+1)
		if !reflect.DeepEqual(whole, cut) || err != cutErr {
			t.Fatalf("%d frames, %v; cut %d frames, %v", len(whole), err, len(cut), cutErr)
		}
		var again []byte
		for _, frame := range whole {
			again = appendFrame(again, frame)
		}
		if !bytes.HasPrefix(stream, again) {
			t.Fatalf("%x was read, of %x", again, stream)
		}
		if !bytes.Equal(stream, before) {
			t.Fatal("the input was written to")
		}
	})
}

// FuzzServerHandshake checks that an unauthenticated peer is rejected, that at most a
// hello and a proof are read, and that it receives only our hello.
func FuzzServerHandshake(f *testing.F) {
	a := member(1)
	f.Add(newHello(&a, 2).append(nil))
	f.Fuzz(func(t *testing.T, in []byte) {
		s := newScriptedConn(in)
		if who, err := ServerHandshake(s, member(2)); err == nil {
			t.Fatalf("admitted as %v", who)
		}
		if read := len(in) - s.in.Len(); read > helloMax+2+reasonMax+32 {
			t.Fatalf("%d bytes read", read)
		}
		if sent := s.written.Len(); sent > 0 {
			i, _, err := readHello(&s.written)
			if err != nil || i.node != 2 || s.written.Len() > 0 {
				t.Fatalf("sent %d bytes, %v", sent, err)
			}
		}
	})
}

// FuzzClientHandshake checks the same for the dialler, which also sends a proof.
func FuzzClientHandshake(f *testing.F) {
	b := member(2)
	f.Add(newHello(&b, 1).append(nil))
	f.Fuzz(func(t *testing.T, in []byte) {
		s := newScriptedConn(in)
		if who, err := ClientHandshake(s, member(1), 2); err == nil {
			t.Fatalf("found %v", who)
		}
		if read := len(in) - s.in.Len(); read > helloMax+2+reasonMax+32 {
			t.Fatalf("%d bytes read", read)
		}
		_, _, err := readHello(&s.written)
		if rest := s.written.Len(); err != nil || rest != 0 && rest != 2+32 {
			t.Fatalf("sent a hello (%v) and %d bytes", err, rest)
		}
	})
}

// FuzzVisitHandshake checks that a visitor learns nothing from a host that proves nothing.
func FuzzVisitHandshake(f *testing.F) {
	b := member(2)
	f.Add(newHello(&b, 0).append(nil))
	f.Fuzz(func(t *testing.T, in []byte) {
		s := newScriptedConn(in)
		if host, err := VisitHandshake(s, secrets("one"), 0); err == nil || host != (Host{}) {
			t.Fatalf("found %v, %v", host, err)
		}
		if read := len(in) - s.in.Len(); read > helloMax+2+reasonMax+32 {
			t.Fatalf("%d bytes read", read)
		}
	})
}

// askWith returns what Ask sends for r, and what it makes of the bytes of an answer.
func askWith(r *JoinRequest, answer []byte) (question []byte, a Answer, err error) {
	var sent bytes.Buffer
	a, err = Ask(struct {
		io.Reader
		io.Writer
	}{bytes.NewReader(answer), &sent}, r)
	return sent.Bytes(), a, err
}

// fuzzedBodyMax keeps a message within its limit when it is written again, with six bytes for each
// escaped one.
const fuzzedBodyMax = 8 << 10

// withLength frames a body, so that the fuzzer need not guess its length.
func withLength(t *testing.T, body []byte) []byte {
	if len(body) > fuzzedBodyMax {
		t.Skip()
	}
	return append(binary.BigEndian.AppendUint16(nil, uint16(len(body))), body...)
}

// FuzzQuestion checks that a question that is accepted round-trips, and leaves the next one unread.
func FuzzQuestion(f *testing.F) {
	for _, r := range []*JoinRequest{nil, {Store: consensus.StoreID{9}, Replaces: 2, Addresses: consensus.Addresses{Client: "c:1", Peer: "c:2"}}} {
		question, _, _ := askWith(r, nil)
		f.Add(question[2:])
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		in := bytes.NewReader(append(withLength(t, body), 0))
		r, err := ReadQuestion(in)
		if err != nil {
			return
		}
		question, _, _ := askWith(r.Join, nil)
		if again, err := ReadQuestion(bytes.NewReader(question)); err != nil || !reflect.DeepEqual(again.Join, r.Join) || in.Len() != 1 {
			t.Fatalf("%q is %+v, leaves %d bytes, and comes back as %+v, %v", body, r, in.Len(), again, err)
		}
	})
}

// FuzzAnswer checks that an answer that is accepted round-trips, and that a part of it is refused.
func FuzzAnswer(f *testing.F) {
	var sample bytes.Buffer
	if err := WriteAnswer(&sample, Answer{List: consensus.Founders(3), Node: 4, WaitingFor: "w", Leader: "l:2", Refusal: "r"}); err != nil {
		f.Fatal(err)
	}
	f.Add(sample.Bytes()[2:])
	f.Fuzz(func(t *testing.T, body []byte) {
		message := withLength(t, body)
		_, a, err := askWith(nil, message)
		if err != nil {
			return
		}
		var written bytes.Buffer
		if err := WriteAnswer(&written, a); err != nil {
			t.Fatal(err)
		}
		if _, again, err := askWith(nil, written.Bytes()); err != nil || !reflect.DeepEqual(again, a) {
			t.Fatalf("%q is %+v, and comes back as %+v, %v", body, a, again, err)
		}
		if _, _, err := askWith(nil, message[:len(message)-1]); err == nil {
			t.Fatalf("%q is accepted without its last byte", body)
		}
	})
}
