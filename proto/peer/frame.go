package peer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"ticketing/consensus"
)

// Type is the kind of a frame.
type Type uint8

const (
	// TypeMessage holds what consensus.AppendMessage wrote.
	TypeMessage Type = iota + 1
	// TypeHello holds what consensus.AppendHello wrote.
	TypeHello
	// TypeRejected holds the reason why its sender closes the connection.
	TypeRejected
)

// Frame is a decoded frame. Its body does not alias the input.
type Frame struct {
	Type Type
	Body []byte
}

const headBytes = 4 + 1 + 4

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksum is over type and body.
func checksum(t Type, body []byte) uint32 {
	return crc32.Update(crc32.Checksum([]byte{byte(t)}, castagnoli), castagnoli, body)
}

// AppendMessage appends the frame of a message.
func AppendMessage(b []byte, m *consensus.Message) []byte {
	start := len(b)
	return seal(consensus.AppendMessage(open(b), m), start, TypeMessage)
}

// AppendHello appends the frame of a hello.
func AppendHello(b []byte, h *consensus.Hello) []byte {
	start := len(b)
	return seal(consensus.AppendHello(open(b), h), start, TypeHello)
}

// AppendRejected appends a rejection with its reason.
func AppendRejected(b []byte, why string) []byte {
	start := len(b)
	return seal(append(open(b), truncate(why)...), start, TypeRejected)
}

// open leaves room for the head of a frame.
func open(b []byte) []byte { return append(b, make([]byte, headBytes)...) }

// seal fills in the head of the frame that begins at start and ends with b.
func seal(b []byte, start int, t Type) []byte {
	head, body := b[start:], b[start+headBytes:]
	if len(body) > bodyMax {
		panic(fmt.Sprintf("BUG: frame of type %d with a body of %d bytes", t, len(body)))
	}
	binary.BigEndian.PutUint32(head, uint32(len(body)))
	head[4] = byte(t)
	binary.BigEndian.PutUint32(head[5:], checksum(t, body))
	return b
}

// Errors of a malformed stream.
var (
	errLength   = errors.New("frame too long")
	errType     = errors.New("unknown frame type")
	errChecksum = errors.New("frame checksum mismatch")
)

// Reader reassembles frames from a stream. It buffers at most one.
type Reader struct {
	head [headBytes]byte
	have int    // bytes of head
	body []byte // received so far; its capacity is the full length
}

// Next consumes bytes from the front of b, and returns the frame that they complete. If
// there is none, its Type is 0 and all of b is used. An error is final.
func (r *Reader) Next(b []byte) (f Frame, used int, err error) {
	if r.have < headBytes {
		used = copy(r.head[r.have:], b)
		r.have += used
		if r.have < headBytes {
			return Frame{}, used, nil
		}
		if err := r.begin(); err != nil {
			return Frame{}, used, err
		}
	}
	n := min(cap(r.body)-len(r.body), len(b)-used)
	r.body = append(r.body, b[used:used+n]...)
	used += n
	if len(r.body) < cap(r.body) {
		return Frame{}, used, nil
	}
	f = Frame{Type(r.head[4]), r.body}
	if checksum(f.Type, f.Body) != binary.BigEndian.Uint32(r.head[5:]) {
		return Frame{}, used, errChecksum
	}
	r.have, r.body = 0, nil
	return f, used, nil
}

// begin validates a complete header and allocates the body.
func (r *Reader) begin() error {
	n, t := binary.BigEndian.Uint32(r.head[:]), Type(r.head[4])
	switch {
	case t == 0 || t > TypeRejected:
		return errType
	case n > bodyMax || t == TypeRejected && n > reasonMax:
		return errLength
	}
	r.body = make([]byte, 0, n)
	return nil
}
