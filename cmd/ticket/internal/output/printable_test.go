package output

import (
	"strconv"
	"strings"
	"testing"
)

// In these texts, | stands for U+200C. It must be quoted wherever it would leave no trace.
func TestOnlyWhatCanHideIsQuoted(t *testing.T) {
	for text, isQuoted := range map[string]bool{
		"jobs/é": false, "🔒": false, "گزارش|ها": false, "می|خواهم": false, "خانه|ای": false, "بی|نام|ها": false, "ب|ب|ب": false, "خطّ|ها": false,
		"|": true, "pay|roll": true, "کار|ها": true, "نام|": true, "|نام": true, "نام|x": true, "نام|۱": true, "شی|ء": true, "می||خواهم": true,
		"می\u200dخواهم": true, "می|خواهم\u202e": true, "نام\u061c|ها": true, "\x1b[2Jمی|خواهم": true, `"می|خواهم"`: true, "\xffمی|خواهم": true,
	} {
		text = strings.ReplaceAll(text, "|", "\u200c")
		want := text
		if isQuoted {
			want = strconv.Quote(text)
		}
		if got := Printable(text); got != want {
			t.Errorf("%+q is shown as %+q", text, got)
		}
	}
}
