package clientenv

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"ticketing/internal/credentials"
)

// The files of a secrets folder, as "ticketd certs" writes them. Clients use the first three.
const (
	CAFile            = "ca.crt"
	ClientSecretFile  = "client-secret"
	AddressesFile     = "addresses"
	AdminSecretFile   = "admin-secret"
	ClusterSecretFile = "cluster-secret"
	CertificateFile   = "tls.crt"
	KeyFile           = "tls.key"
)

// Folder is what a secrets folder offers to a client. A field is empty if its file is absent.
type Folder struct {
	CAFile          string // a path; it turns TLS on
	SecretFile      string // a path
	AdminSecretFile string // a path; the clients' folder has none
	Addrs           []string
}

// ReadFolder looks into the secrets folder dir, and reads its addresses. An empty dir gives
// an empty Folder. Errors begin with source, the flag, variable or option that dir comes from.
func ReadFolder(source, dir string) (Folder, error) {
	if dir == "" {
		return Folder{}, nil
	}
	f, err := readFolder(expandHome(dir))
	if err != nil {
		return Folder{}, fmt.Errorf("%s: %w", source, err)
	}
	return f, nil
}

func readFolder(dir string) (f Folder, err error) {
	switch info, err := os.Stat(dir); {
	case errors.Is(err, fs.ErrNotExist):
		return f, fmt.Errorf("the secrets folder %s does not exist", dir)
	case err != nil:
		return f, err
	case !info.IsDir():
		return f, fmt.Errorf("%s is not a folder", dir)
	}
	var addresses string
	for _, file := range []struct {
		name string
		path *string
	}{{CAFile, &f.CAFile}, {ClientSecretFile, &f.SecretFile}, {AdminSecretFile, &f.AdminSecretFile}, {AddressesFile, &addresses}} {
		// Only a file that is surely absent may be left out. To pass over a broken link or a
		// folder that we may not search would turn TLS off.
		path := filepath.Join(dir, file.name)
		if _, err := os.Lstat(path); err == nil {
			*file.path = path
		} else if !errors.Is(err, fs.ErrNotExist) {
			return f, err
		}
	}
	if f.CAFile == "" && f.SecretFile == "" && addresses == "" {
		return f, fmt.Errorf(`the secrets folder %s has none of %s, %s and %s: name the folder "clients" that "ticketd certs" made`,
			dir, CAFile, ClientSecretFile, AddressesFile)
	}
	if addresses == "" {
		return f, nil
	}
	list, err := ReadList(addresses)
	if err == nil {
		f.Addrs, err = Addrs(addresses, list)
	}
	return f, err
}

// ReadList returns the items of a file, which has commas or white space between them. A comment goes from a # to the
// end of its line.
func ReadList(path string) ([]string, error) {
	text, err := credentials.ReadFile(path)
	var items []string
	for line := range strings.FieldsFuncSeq(string(text), func(r rune) bool { return r == '\r' || r == '\n' }) {
		line, _, _ = strings.Cut(line, "#")
		items = append(items, strings.Split(line, ",")...)
	}
	return SplitList(items), err
}
