// Certificates writes what the interop tests show each other into a folder: an
// authority (ca.pem), two pairs for 127.0.0.1 that it has signed (cert.pem and
// key.pem, next-cert.pem and next-key.pem), and an authority that has signed nothing
// (other-ca.pem).
package main

import (
	"fmt"
	"os"
	"path/filepath"

	"ticketing/internal/credentials/certtest"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: certificates FOLDER")
		os.Exit(2)
	}
	a := certtest.NewAuthority()
	cert, key := a.Issue(certtest.Options{})
	nextCert, nextKey := a.Issue(certtest.Options{})
	for name, pem := range map[string][]byte{
		"ca.pem": a.PEM, "cert.pem": cert, "key.pem": key, "next-cert.pem": nextCert, "next-key.pem": nextKey,
		"other-ca.pem": certtest.NewAuthority().PEM,
	} {
		if err := os.WriteFile(filepath.Join(os.Args[1], name), pem, 0o600); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
}
