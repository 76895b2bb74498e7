package proto

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"unicode/utf8"
)

// ValidKey says whether key may name a lock: 1 to KeyMaxBytes bytes of UTF-8
// without space (0x20), newline or carriage return. Everything else is fine,
// control characters and other kinds of space included, and no two different
// sequences of bytes are the same key.
func ValidKey(key []byte) bool { return validText(key, KeyMaxBytes) }

func validText(t []byte, maxBytes int) bool {
	if len(t) == 0 || len(t) > maxBytes {
		return false
	}
	if len(t) >= 8 && asciiAboveSpace(t) {
		return true
	}
	var all byte
	for _, c := range t {
		if c == ' ' || c == '\n' || c == '\r' {
			return false
		}
		all |= c
	}
	return all < utf8.RuneSelf || utf8.Valid(t)
}

// asciiAboveSpace recognises the usual key, eight bytes at a time. t has at least eight.
func asciiAboveSpace(t []byte) bool {
	found := unusual(binary.LittleEndian.Uint64(t[len(t)-8:]))
	for i := 0; i < len(t)-8; i += 8 {
		found |= unusual(binary.LittleEndian.Uint64(t[i : i+8]))
	}
	return found == 0
}

// unusual is 0 if all bytes of word are ASCII above the space. Otherwise its lowest set bit is in the
// first byte that is not: one below '!' gets its top bit from the subtraction, and one beyond ASCII
// has it already.
func unusual(word uint64) uint64 {
	const each = 0x0101010101010101
	return (word - each*'!' | word) & (each * 0x80)
}

// usualKey finds the end of the key that b begins with and validates it, in one pass. It returns
// nothing unless the key is ASCII above the space, and ends with a newline in a whole word of b.
func usualKey(b []byte) []byte {
	for i := 0; i <= min(len(b)-8, KeyMaxBytes-8); i += 8 {
		if found := unusual(binary.LittleEndian.Uint64(b[i : i+8])); found != 0 {
			if end := i + bits.TrailingZeros64(found)/8; b[end] == newline {
				return b[:end:end]
			}
			break
		}
	}
	return nil
}

// panicText is separate so that its caller stays small.
func panicText(t []byte, maxBytes int) {
	panic(fmt.Sprintf("BUG: text of a frame has a newline or more than %d bytes: %q", maxBytes, t))
}
