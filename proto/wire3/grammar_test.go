package wire3_test

import (
	"bytes"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"ticketing/proto/wire3"
)

// A second, naive implementation of docs/reference/WIRE3.md: the oracle for all generated input.

// shape is the body of one frame: fixed bytes, and room for keys behind them.
type shape struct{ fixed, keys int }

var requestShapes = map[byte]shape{'A': {10, 128}, 'R': {16, 128}, 'S': {11, 16 * 129}, 'G': {17, 16 * 129}}

var replyShapes = map[byte]shape{
	'A': {16, 0}, 'S': {16, 0}, 'R': {8, 0}, 'G': {8, 0}, 'N': {8, 0}, 'T': {8, 0}, 'B': {8, 0}, 'I': {8, 0},
	'M': {9, 0}, 'E': {9, 0}, 'L': {1, 0},
}

// first returns the body of the frame that b begins with: nil if it is not
// whole yet, or, if broken, never.
func first(b []byte, shapes map[byte]shape) (body []byte, broken bool) {
	if len(b) == 0 {
		return nil, false
	}
	s, known := shapes[b[0]]
	if !known || len(b) < 3 {
		return nil, !known
	}
	length := int(b[1])*256 + int(b[2])
	if length < s.fixed || length > s.fixed+s.keys {
		return nil, true
	}
	if len(b) >= 3+8 && b[0] != 'L' && bytes.Equal(b[3:3+8], make([]byte, 8)) {
		return nil, true
	}
	if len(b) < 3+length {
		return nil, false
	}
	return b[3 : 3+length], false
}

// field is what is left of a body.
type field []byte

// take removes an integer of so many bytes.
func (f *field) take(bytes int) (v uint64) {
	for _, c := range (*f)[:bytes] {
		v = v*256 + uint64(c)
	}
	*f = (*f)[bytes:]
	return v
}

// modelRequest is what ParseRequest ought to give.
func modelRequest(b []byte) (n int, code wire3.Code, ok bool, r wire3.Request) {
	body, broken := first(b, requestShapes)
	if broken || body == nil {
		return 0, 0, !broken, r
	}
	f := field(body)
	r.Op, r.ID = wire3.Op(b[0]), f.take(8)
	lease, token := uint64(1), uint64(1)
	if r.Op == 'A' || r.Op == 'S' {
		r.Wait, lease = uint8(f.take(1)), f.take(1)
		r.Lease = uint8(lease)
	} else {
		token = f.take(8)
		r.Token = token
	}
	if r.Op == 'A' || r.Op == 'R' {
		r.Keys = [][]byte{f}
	} else {
		r.Keys = modelSet(f)
	}
	switch {
	case r.Keys == nil:
		code = 5
	case slices.ContainsFunc(r.Keys, func(key []byte) bool { return !goodKey(string(key)) }):
		code = 1
	case lease < 1 || lease > 250:
		code = 2
	case token == 0:
		code = 7
	}
	if code != 0 {
		r = wire3.Request{Op: r.Op, ID: r.ID}
	}
	return 3 + len(body), code, true, r
}

// modelSet returns the keys of a set, nil if they make none.
func modelSet(f field) (keys [][]byte) {
	count := f.take(1)
	seen := map[string]bool{}
	for range count {
		if len(f) == 0 {
			return nil
		}
		length := int(f.take(1))
		if length > len(f) {
			return nil
		}
		keys = append(keys, f[:length])
		seen[string(f[:length])] = true
		f = f[length:]
	}
	sorted := slices.IsSortedFunc(keys, bytes.Compare)
	if len(f) > 0 || count < 2 || count > 16 || len(seen) != len(keys) || !sorted {
		return nil
	}
	return keys
}

func goodKey(key string) bool {
	return key != "" && len(key) <= 128 && utf8.ValidString(key) && !strings.ContainsAny(key, " \n\r")
}

// modelReply is what ParseReply ought to give.
func modelReply(b []byte) (n int, ok bool, r wire3.Reply) {
	body, broken := first(b, replyShapes)
	if broken || body == nil {
		return 0, !broken, r
	}
	f := field(body)
	r.Op = b[0]
	if r.Op != 'L' {
		r.ID = f.take(8)
	}
	r.Token = math.MaxUint64
	switch r.Op {
	case 'A', 'S':
		r.Token = f.take(8)
	case 'M', 'L':
		r.Slot = uint8(f.take(1))
	case 'E':
		r.Code = wire3.Code(f.take(1))
	}
	bad := r.Token == 0 || r.Slot >= 5 && r.Slot != 255 || r.Op == 'E' && (r.Code < 1 || r.Code > 7)
	if r.Op != 'A' && r.Op != 'S' {
		r.Token = 0
	}
	if bad {
		return 0, false, r
	}
	return 3 + len(body), true, r
}
