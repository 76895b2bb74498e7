package credentials

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"regexp"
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

var endOfBlock = regexp.MustCompile(`-----END [A-Z0-9 ]+-----`)

// cleanPEM removes blank lines, indentation and byte order marks, and separates files that were joined
// without a final newline. Package pem silently skips a block whose boundaries do not have their own lines.
func cleanPEM(text []byte) (clean []byte) {
	text = endOfBlock.ReplaceAll(text, []byte("$0\n"))
	for line := range bytes.FieldsFuncSeq(text, func(r rune) bool { return r == '\r' || r == '\n' }) {
		if line = bytes.TrimSpace(trimMark(line)); len(line) > 0 {
			clean = append(append(clean, line...), '\n')
		}
	}
	return clean
}

// ParseCertificates skips everything in a PEM text that is not a certificate.
func ParseCertificates(text []byte) (certs []*x509.Certificate) {
	for block, rest := pem.Decode(cleanPEM(text)); block != nil; block, rest = pem.Decode(rest) {
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
			certs = append(certs, cert)
		}
	}
	return certs
}

var startOfCertificate = regexp.MustCompile(`(?m)^-----BEGIN CERTIFICATE-----`)

// reportDamage warns of the certificates that package pem skips in silence, such as one that was cut off.
func reportDamage(path string, text []byte, warn func(string)) {
	if begun, read := len(startOfCertificate.FindAll(cleanPEM(text), -1)), len(ParseCertificates(text)); read < begun {
		warn(fmt.Sprintf("only %d of the %d certificates in %s can be read: copy the damaged ones again", read, begun, path))
	}
}

// ParsePair is tls.X509KeyPair for files that may have been edited or joined.
func ParsePair(chain, key []byte) (tls.Certificate, error) {
	return tls.X509KeyPair(cleanPEM(chain), cleanPEM(key))
}
