package proto

import (
	"bytes"
	"slices"
	"testing"
	"unicode/utf8"
)

// A frame with more behind it is read in whole words, and the last one in a buffer byte by byte.
func TestAKeyIsReadAlikeWhateverFollowsItsFrame(t *testing.T) {
	for _, length := range []int{1, 7, 8, 9, 22, KeyMaxBytes - 1, KeyMaxBytes, KeyMaxBytes + 1} {
		for at := range length {
			for _, c := range []byte{0, '\n', '\r', ' ', '!', 0x7f, 0x80, 0xff} {
				line := append(bytes.Repeat([]byte{'k'}, length), newline)
				line[at] = c
				key := line[:bytes.IndexByte(line, newline)]
				for _, behind := range []int{0, 3, 16} {
					frame := slices.Concat([]byte("R12345678"), line, bytes.Repeat([]byte{'x'}, behind))
					var r Request
					n, reason := ParseRequest(frame, &r)
					if n != 10+len(key) || (reason == "") != ValidKey(key) || reason == "" && !bytes.Equal(r.Key, key) {
						t.Fatalf("%q: %d bytes with key %q, reason %q", frame, n, r.Key, reason)
					}
				}
			}
		}
	}
}

func TestEveryByteOfAKeyIsChecked(t *testing.T) {
	for length := 1; length <= 25; length++ {
		for at := range length {
			key := bytes.Repeat([]byte{'!'}, length)
			for c := range 256 {
				key[at] = byte(c)
				if want := utf8.Valid(key) && !bytes.ContainsAny(key, " \r\n"); ValidKey(key) != want {
					t.Fatalf("ValidKey(%q) is not %v", key, want)
				}
			}
		}
	}
}
