package credentials

import (
	"bytes"
	"fmt"
)

// byteOrderMark starts a UTF-8 file saved by Notepad. Concatenating such files moves
// it to the start of any line.
const byteOrderMark = "\ufeff"

func trimMark(line []byte) []byte { return bytes.TrimPrefix(line, []byte(byteOrderMark)) }

// checkEncoding rejects UTF-16, which PowerShell's ">" writes. It looks for the zero
// half of each character, since a secret of random bytes may start like a byte order
// mark.
func checkEncoding(path string, text []byte) error {
	var zeros [2]int // at even and odd offsets
	for i, b := range text {
		if b == 0 {
			zeros[i%2]++
		}
	}
	if max(zeros[0], zeros[1]) > len(text)/4 {
		return fmt.Errorf("%s is encoded as UTF-16: save it as UTF-8 (in PowerShell, use Set-Content -Encoding utf8)", path)
	}
	return nil
}

// cleanPEM removes blank lines, indentation and byte order marks. Package pem
// silently skips a block that does not start its line.
func cleanPEM(text []byte) (clean []byte) {
	for line := range bytes.FieldsFuncSeq(text, func(r rune) bool { return r == '\r' || r == '\n' }) {
		if line = bytes.TrimSpace(trimMark(line)); len(line) > 0 {
			clean = append(append(clean, line...), '\n')
		}
	}
	return clean
}
