package storage

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// A text file is accepted only in the form in which it is written, even with the right checksum,
// and the error says what is wrong with it.
func TestATextFileHasOneForm(t *testing.T) {
	identity := testOptions(nil).Identity.complete()
	for _, file := range []struct {
		text  []byte
		parse func(text []byte) error
	}{
		{identityText(identity), func(text []byte) error { return errorOf(parseIdentity("file", text)) }},
		{watermarkText(watermark{12, 3456}), func(text []byte) error { return errorOf(parseWatermark("file", text)) }},
	} {
		expect := func(text []byte, kind error, words string) {
			t.Helper()
			if err := file.parse(text); !errors.Is(err, kind) || !strings.Contains(fmt.Sprint(err), words) {
				t.Errorf("%sgives %v, want %v and %q", text, err, kind, words)
			}
		}
		lines := slices.Collect(strings.Lines(string(file.text)))
		lines = lines[:len(lines)-1]
		withLine := func(i int, line string) []byte {
			return appendCheck([]byte(strings.Join(slices.Replace(slices.Clone(lines), i, i+1, line), "")))
		}
		expect(file.text, nil, "")
		expect(append(bytes.Clone(file.text), 'x'), ErrDamaged, "unexpected lines")
		expect(bytes.Replace(file.text, []byte("3"), []byte("4"), 1), ErrDamaged, "checksum")
		expect(withLine(0, "x"+lines[0]), ErrDamaged, "does not begin with")
		for format, kind := range map[string]error{"0": ErrDamaged, "01": ErrDamaged, fmt.Sprint(formatNewest + 1): ErrNewer} {
			expect(withLine(0, strings.Replace(lines[0], "1", format, 1)), kind, "")
		}
		for _, format := range []string{"x", "99999999999"} {
			expect(withLine(0, strings.Replace(lines[0], "1", format, 1)), ErrDamaged, "unexpected lines")
		}
		for i := 1; i < len(lines); i++ {
			expect(withLine(i, ""), ErrDamaged, "unexpected lines")
			expect(withLine(i, lines[i]+lines[i]), ErrDamaged, "unexpected lines")
			expect(withLine(i, "x"+lines[i]), ErrDamaged, fmt.Sprintf("line %d is not", i+1))
			expect(withLine(i, strings.Replace(lines[i], ": ", ": 0", 1)), ErrDamaged, "")
			expect(withLine(i, strings.Replace(lines[i], ": ", ": ?", 1)), ErrDamaged, "")
		}
	}
}

func TestAStoreIDIsExactly32HexadecimalDigits(t *testing.T) {
	id := ID{0xab, 15: 0xcd}
	text := id.String()
	if got, err := ParseID(text); got != id || err != nil {
		t.Errorf("%s: got %v, %v", text, got, err)
	}
	for bad, words := range map[string]string{"": "32 hexadecimal digits, not 0", text[2:]: "not 30", text + "00": "not 34", text[1:] + "g": "invalid byte"} {
		if _, err := ParseID(bad); !strings.Contains(fmt.Sprint(err), words) {
			t.Errorf("%q: got %v, want %q", bad, err, words)
		}
	}
}
