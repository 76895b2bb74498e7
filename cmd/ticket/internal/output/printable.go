package output

import (
	"regexp"
	"strconv"
	"strings"
)

// Persian puts U+200C between letters that would otherwise join, where it shows as a gap. These are the letters of
// Unicode's block Arabic that join the next letter, with any vowel marks, and the previous one. The web UI has the same.
var (
	joinsNext = regexp.MustCompile("[\u0620\u0626\u0628\u062a-\u062e\u0633-\u063f\u0641-\u0647\u0649\u064a\u066e\u066f\u0678-\u0687" +
		"\u069a-\u06bf\u06c1\u06c2\u06cc\u06ce\u06d0\u06d1\u06fa-\u06fc\u06ff][\u064b-\u065f\u0670]*$")
	joinsPrevious = regexp.MustCompile("^[\u0620\u0622-\u063f\u0641-\u064a\u066e\u066f\u0671-\u0673\u0675-\u06d3\u06d5\u06ee\u06ef\u06fa-\u06fc\u06ff]")
)

// Printable quotes a key or a note that contains control characters or invisible ones.
func Printable(text string) string {
	parts := strings.Split(text, "\u200c")
	for i, part := range parts {
		hidesNonJoiner := i > 0 && !(joinsNext.MatchString(parts[i-1]) && joinsPrevious.MatchString(part))
		if quoted := strconv.Quote(part); hidesNonJoiner || quoted[1:len(quoted)-1] != part {
			return strconv.Quote(text)
		}
	}
	return text
}
