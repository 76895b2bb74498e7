package credentials

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"io/fs"
	"os"
	"sync"
)

// ClientSecret returns the spellings of a file's first secret, in the order in which
// a client should try them. It skips comments. Without a path, the only spelling is nil.
func ClientSecret(path string, warn func(string)) ([][]byte, error) {
	if path == "" {
		return [][]byte{nil}, nil
	}
	text, err := readClientFile(path)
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
	text, err := readClientFile(path)
	if err != nil {
		return nil, err
	}
	return parseAuthorities(path, text)
}

// AuthorityCertificates returns the certificates that Authorities puts into its pool.
func AuthorityCertificates(path string) ([]*x509.Certificate, error) {
	if path == "" {
		return nil, nil
	}
	text, err := readClientFile(path)
	return ParseCertificates(text), err
}

// ReadPEM returns the text of a PEM file in the form that every TLS library reads.
func ReadPEM(path string) ([]byte, error) {
	text, err := readClientFile(path)
	return cleanPEM(text), err
}

// pipes holds the contents of the files that are not regular, such as the result of <(…) in a
// shell. A client reads its files again for each connection, but a second read of a pipe would
// find nothing, or block.
var pipes = struct {
	sync.Mutex
	byPath map[string]pipe
}{byPath: map[string]pipe{}}

type pipe struct {
	info fs.FileInfo
	text []byte
}

// readClientFile returns the current contents of a regular file, or the first of a pipe.
func readClientFile(path string) ([]byte, error) {
	var text []byte
	info, err := os.Stat(path)
	if err == nil && !info.Mode().IsRegular() {
		text, err = readPipe(path, info)
	} else {
		text, err = os.ReadFile(path)
	}
	if err != nil {
		return nil, err
	}
	return text, checkEncoding(path, text)
}

func readPipe(path string, info fs.FileInfo) ([]byte, error) {
	pipes.Lock()
	defer pipes.Unlock()
	if known, ok := pipes.byPath[path]; ok && os.SameFile(known.info, info) {
		return known.text, nil
	}
	text, err := os.ReadFile(path)
	if err == nil {
		pipes.byPath[path] = pipe{info, text}
	}
	return text, err
}
