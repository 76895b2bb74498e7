package client

import (
	"encoding/hex"
	"errors"
	"strings"
	"testing"

	"ticketing/proto/wire3"
)

// FuzzFingerprint: a text is read digit for digit, or refused as a bad argument.
func FuzzFingerprint(f *testing.F) {
	single := wire3.SingleFingerprint()
	for _, text := range []string{"", hex.EncodeToString(single[:]), strings.Repeat("aB", len(single))} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		mode, got, err := parseFingerprint(text)
		if err != nil && !errors.Is(err, ErrArgument) ||
			err == nil && ((mode == wire3.Single) != (got == single) || text != "" && !strings.EqualFold(hex.EncodeToString(got[:]), text)) {
			t.Errorf("%q is read as %v, %x, %v", text, mode, got, err)
		}
	})
}
