package peer

import (
	"bytes"
	"encoding/hex"
	"errors"
	"reflect"
	"strings"
	"testing"

	"ticketing/consensus"
)

// samples is a frame of each type, and an empty and a large one.
func samples() []byte {
	b := AppendHello(nil, &consensus.Hello{Node: 1, Store: consensus.StoreID{1},
		State: consensus.MemberVoter, Self: consensus.LastSeen{Incarnation: 3}})
	b = AppendMessage(b, &consensus.Message{Type: consensus.MsgHeartbeat, Ballot: consensus.Ballot{Round: 7, Node: 1}, Slot: 5})
	b = AppendMessage(b, &consensus.Message{Type: consensus.MsgChunk,
		Meta: consensus.SnapshotMeta{Chunks: 1}, Data: bytes.Repeat([]byte("chunk"), 100)})
	b = AppendRejected(b, "")
	return AppendRejected(b, "node 1 is not welcome")
}

// readAll decodes b in pieces of the given size.
func readAll(b []byte, piece int) (frames []Frame, err error) {
	var r Reader
	for len(b) > 0 {
		part := b[:min(piece, len(b))]
		b = b[len(part):]
		for len(part) > 0 {
			f, used, err := r.Next(part)
			if err != nil {
				return frames, err
			}
			if f.Type != 0 {
				frames = append(frames, f)
			} else if used < len(part) {
				return frames, errors.New("neither a frame nor all of what there was")
			}
			part = part[used:]
		}
	}
	return frames, nil
}

// appendFrame encodes a decoded frame.
func appendFrame(b []byte, f Frame) []byte {
	start := len(b)
	return seal(append(open(b), f.Body...), start, f.Type)
}

func TestFramesSurviveAnySegmentation(t *testing.T) {
	stream := samples()
	whole, err := readAll(stream, len(stream))
	if err != nil || len(whole) != 5 {
		t.Fatalf("%d frames, %v", len(whole), err)
	}
	for piece := 1; piece < len(stream); piece++ {
		got, err := readAll(stream, piece)
		if err != nil || !reflect.DeepEqual(got, whole) {
			t.Fatalf("in pieces of %d: %d frames, %v", piece, len(got), err)
		}
	}
	h, err := consensus.DecodeHello(whole[0].Body)
	if err != nil || h.Self.Incarnation != 3 {
		t.Errorf("hello %+v, %v", h, err)
	}
	m, err := consensus.DecodeMessage(1, whole[1].Body)
	if err != nil || m.Slot != 5 {
		t.Errorf("message %+v, %v", m, err)
	}
	if got := string(whole[4].Body); whole[4].Type != TypeRejected || got != "node 1 is not welcome" {
		t.Errorf("frame of type %d, %q", whole[4].Type, got)
	}
}

// Callers reuse their read buffer.
func TestBodyDoesNotAliasInput(t *testing.T) {
	stream := samples()
	frames, _ := readAll(stream, len(stream))
	before := bytes.Clone(frames[2].Body)
	clear(stream)
	if !bytes.Equal(frames[2].Body, before) {
		t.Error("the body changes with the buffer")
	}
}

func TestNoBitOfAFrameCanBeChanged(t *testing.T) {
	stream := AppendRejected(nil, "reason")
	for i := range 8 * len(stream) {
		broken := bytes.Clone(stream)
		broken[i/8] ^= 1 << (i % 8)
		if frames, _ := readAll(broken, len(broken)); len(frames) != 0 {
			t.Errorf("bit %d: %+v", i, frames)
		}
	}
}

func TestInvalidHeaderIsRejected(t *testing.T) {
	for name, c := range map[string]struct {
		head string
		want error
	}{
		"longer than the longest":  {"0010040101 00000000", errLength},
		"longer than any":          {"ffffffff01 00000000", errLength},
		"overlong reason":          {"0000019103 00000000", errLength},
		"type 0":                   {"0000000100 00000000", errType},
		"type 4":                   {"0000000104 00000000", errType},
		"checksum of another body": {"0000000003 00000000", errChecksum},
	} {
		head, err := hex.DecodeString(strings.ReplaceAll(c.head, " ", ""))
		if err != nil {
			t.Fatal(err)
		}
		if frames, err := readAll(head, 1); !errors.Is(err, c.want) || len(frames) > 0 {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestTheLargestBodyFits(t *testing.T) {
	m := consensus.Message{Type: consensus.MsgChunk, Meta: consensus.SnapshotMeta{Chunks: 1}, Data: make([]byte, consensus.MaxChunk)}
	frames, err := readAll(AppendMessage(nil, &m), 8<<10)
	if err != nil || len(frames) != 1 {
		t.Errorf("%d frames, %v", len(frames), err)
	}
	defer func() {
		if r, _ := recover().(string); !strings.HasPrefix(r, "BUG") {
			t.Errorf("a larger one is sent: %q", r)
		}
	}()
	appendFrame(nil, Frame{TypeMessage, make([]byte, bodyMax+1)})
}

// A change to these bytes breaks rolling upgrades, and requires a new version.
func TestEncodingIsStable(t *testing.T) {
	i := hello{version: version, nonce: [32]byte{1, 2}, node: 1, to: 2, store: consensus.StoreID{3}, config: [32]byte{4}, cluster: "blue"}
	tr := transcript{dialler: []byte("dialler"), acceptor: []byte("acceptor")}
	s := newScriptedConn(nil)
	tr.secrets = secrets("one")
	if err := tr.write(s, acceptorAnswers, "no"); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		got  []byte
		want string
	}{
		"hello": {i.append(nil), "746b70656572" + "0002" + "0056" + "0102" + zeros(30) + "0102" + "03" + zeros(15) + "04" + zeros(31) + "626c7565"},
		"proof": {s.written.Bytes(), "0002" + "6e6f" + "1110e4091cd89a954b50fc047e9f673f50c06076af4920eb60bf779a0cd9217b"},
		"frame": {AppendRejected(nil, "no"), "00000002" + "03" + "c1d87bc3" + "6e6f"},
	} {
		if got := hex.EncodeToString(c.got); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func zeros(n int) string { return strings.Repeat("00", n) }
