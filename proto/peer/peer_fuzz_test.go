package peer

import (
	"bytes"
	"reflect"
	"testing"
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
