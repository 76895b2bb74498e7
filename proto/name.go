package proto

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"unicode/utf8"
)

// KeyFor returns the key that locks name. All clients and the server map names alike, so that
// they exclude each other.
//
// A name that is a valid key is that key. In any other, spaces and line breaks become underscores,
// and it is cut to at most 95 bytes. Then follow "#" and 32 hex digits of the whole name's SHA-256.
//
// It fails if name is empty, longer than NameMaxBytes, or not UTF-8.
func KeyFor(name string) (string, error) {
	switch {
	case len(name) <= KeyMaxBytes && ValidKey([]byte(name)):
		return name, nil
	case name == "":
		return "", errors.New("the name is empty")
	case len(name) > NameMaxBytes:
		return "", fmt.Errorf("the name has %d bytes, and the limit is %d", len(name), NameMaxBytes)
	case !utf8.ValidString(name):
		return "", errors.New("the name is not valid UTF-8")
	}
	end := min(len(name), namePrefixMaxBytes)
	for end < len(name) && !utf8.RuneStart(name[end]) {
		end--
	}
	key := append(make([]byte, 0, KeyMaxBytes), name[:end]...)
	for i, c := range key {
		if c == ' ' || c == '\n' || c == '\r' {
			key[i] = '_'
		}
	}
	hash := sha256.Sum256([]byte(name))
	return string(hex.AppendEncode(append(key, '#'), hash[:nameHashBytes])), nil
}
