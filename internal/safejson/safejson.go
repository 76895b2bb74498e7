// Package safejson makes JSON safe to show on a terminal.
//
// Clients choose keys and notes, and operators read them with curl or ticket. Package json
// escapes the ASCII controls, but not U+009B, which starts an escape sequence, or U+202E,
// which reverses the text after it.
package safejson

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
)

// Marshal is json.Marshal followed by Escape.
func Marshal(v any) ([]byte, error) {
	text, err := json.Marshal(v)
	return Escape(text), err
}

// Escape returns the JSON text with \u escapes for all characters that are not printable.
// Such characters can occur only inside strings, so the text keeps its meaning. It may return
// text itself.
func Escape(text []byte) []byte {
	const del = 0x7f // package json has dealt with everything below it
	if !slices.ContainsFunc(text, func(b byte) bool { return b >= del }) {
		return text
	}
	escaped := make([]byte, 0, len(text))
	for _, r := range string(text) {
		if r < del || strconv.IsPrint(r) {
			escaped = utf8.AppendRune(escaped, r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			escaped = fmt.Appendf(escaped, `\u%04x`, unit)
		}
	}
	return escaped
}

// Writer escapes the JSON that is written to it. No write may end inside a character.
type Writer struct{ To io.Writer }

// Write passes on the escaped text in a single write.
func (w Writer) Write(text []byte) (int, error) {
	if _, err := w.To.Write(Escape(text)); err != nil {
		return 0, err
	}
	return len(text), nil
}
