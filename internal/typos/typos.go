// Package typos recognises pools and holder IDs that are legal, but were probably mistyped. No device is registered
// anywhere, so a mistyped name is a new device, and always free.
//
// The clients in the other languages have the same rule, and are tested with testdata/typos.json too.
package typos

import (
	"cmp"
	"fmt"
	"strings"
	"unicode/utf8"
)

// isInvisible judges the character r, which begins at byte i of text. It lists the characters, because Unicode's
// categories differ between the versions that the languages have. A regular expression would double what the acquire
// of a large pool costs the client.
func isInvisible(text string, i int, r rune) bool {
	switch r {
	case ' ':
		return i == 0 || i == len(text)-1
	case 0x200b, 0x2028, 0x2029, 0x2060, 0xfeff:
		return true
	}
	return r <= 0x1f || 0x7f <= r && r <= 0xa0
}

func hasInvisible(text string) bool {
	for i, r := range text {
		if isInvisible(text, i, r) {
			return true
		}
	}
	return false
}

// InPool returns a warning about the first of a pool's names that looks mistyped, or "".
func InPool(names []string) string {
	for _, name := range names {
		if problem := problemOf(name, len(names) == 1); problem != "" {
			return fmt.Sprintf("the pool may be mistyped: %q counts as a device of its own, because %s", name, problem)
		}
	}
	return ""
}

func problemOf(name string, isOnlyName bool) string {
	switch {
	case hasInvisible(name):
		return "invisible characters are part of a name"
	case strings.Contains(name, ","):
		return "a comma does not separate names"
	case strings.Contains(name, "*"):
		return "* is not a wildcard"
	case isOnlyName && strings.Contains(name, " "):
		return "a space does not separate names"
	}
	return ""
}

// InHolderID returns a warning if id looks mistyped, or "".
func InHolderID(id string) string {
	if !hasInvisible(id) {
		return ""
	}
	return fmt.Sprintf("the holder ID may be mistyped: %q counts as a holder of its own, because invisible characters are part of an ID", id)
}

var shortEscapes = map[rune]string{'\t': `\t`, '\n': `\n`, '\r': `\r`}

// NoteFor returns the default note for a holder ID. It has escapes for invisible characters, because listings would
// otherwise show two holders alike.
func NoteFor(id string) string {
	var note strings.Builder
	copied := 0
	for i, r := range id {
		if isInvisible(id, i, r) {
			note.WriteString(id[copied:i])
			note.WriteString(cmp.Or(shortEscapes[r], fmt.Sprintf(`\u%04x`, r)))
			copied = i + utf8.RuneLen(r)
		}
	}
	return note.String() + id[copied:]
}
