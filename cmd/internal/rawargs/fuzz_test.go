package rawargs

import (
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
)

// FuzzArguments: text reaches the command byte for byte, and a list is split as kong splits it.
func FuzzArguments(f *testing.F) {
	for _, text := range []string{"order-1", "caf\xe9", "a:1,b:2", `a\,b,`, ""} {
		f.Add(text)
	}
	type flags struct {
		Note string
		Addr []string
		Rest []string `arg:"" sep:"none"`
	}
	f.Fuzz(func(t *testing.T, text string) {
		var ours, theirs flags
		args := []string{"--note=x" + text, "--addr=x" + strings.ToValidUTF8(text, "?"), "--", "x" + text}
		if _, err := kong.Must(&ours, Option()).Parse(args); err != nil || ours.Note != "x"+text || !slices.Equal(ours.Rest, args[3:]) {
			t.Errorf("%q gives %q, %v", args, ours, err)
		}
		if _, err := kong.Must(&theirs).Parse(args); err == nil && !slices.Equal(ours.Addr, theirs.Addr) {
			t.Errorf("%q is split into %q, and by kong into %q", args[1], ours.Addr, theirs.Addr)
		}
	})
}
