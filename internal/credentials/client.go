package credentials

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"os"
)

// ClientSecret returns the spellings of a file's first secret, in the order in which
// a client should try them. It skips comments. Without a path, the only spelling is nil.
func ClientSecret(path string, warn func(string)) ([][]byte, error) {
	if path == "" {
		return [][]byte{nil}, nil
	}
	text, err := readOnce(path)
	if err != nil {
		return nil, err
	}
	lines, err := parseLines(path, text)
	if err != nil {
		return nil, err
	}
	for _, s := range lines {
		s.report(path, warn)
		switch {
		case s.isComment():
		case bytes.Equal(s.bare(), trimMark(s.written)): // servers ignore a byte order mark
			return [][]byte{s.written}, nil
		default:
			return s.spellings(), nil
		}
	}
	return nil, fmt.Errorf("%s contains only comments: put a secret that starts with # in quotes", path)
}

// Authorities reads a PEM file of CA certificates. Without a path it returns nil,
// which stands for the system's.
func Authorities(path string) (*x509.CertPool, error) {
	if path == "" {
		return nil, nil
	}
	text, err := readOnce(path)
	if err != nil {
		return nil, err
	}
	return parseAuthorities(path, text)
}

// readOnce reads a file that is never reloaded, so it may be a pipe.
func readOnce(path string) ([]byte, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return text, checkEncoding(path, text)
}
