package safejson

import (
	"encoding/json"
	"strconv"
	"strings"
	"testing"
	"unicode"
)

func TestOnlyUnprintableCharactersAreEscaped(t *testing.T) {
	var got strings.Builder
	text := "{\n\t\"é 😀\": \"\x7f\u009b\u202e\\\\\u200b\U000e0041\x9b\"}"
	const want = "{\n\t" + `"é 😀": "\u007f\u009b\u202e\\\u200b\udb40\udc41` + "\ufffd\"}"
	if n, err := (Writer{&got}).Write([]byte(text)); got.String() != want || n != len(text) || err != nil {
		t.Errorf("wrote %q and returned %d, %v", got.String(), n, err)
	}
}

func TestEscapedTextKeepsItsMeaning(t *testing.T) {
	var all strings.Builder
	for r := range rune(1 << 16) {
		all.WriteRune(r)
		all.WriteRune(unicode.MaxRune - 16*r) // a sample of those that need a surrogate pair
	}
	text, err := Marshal(all.String())
	if i := strings.IndexFunc(string(text), func(r rune) bool { return !strconv.IsPrint(r) }); i >= 0 || err != nil {
		t.Fatalf("unprintable character at byte %d, error %v", i, err)
	}
	var back string
	if err := json.Unmarshal(text, &back); err != nil || back != all.String() {
		t.Errorf("the text has changed, error %v", err)
	}
}
