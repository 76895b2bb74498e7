package main

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"fmt"
	"path/filepath"

	"ticketing/internal/credentials/certtest"
)

// keyKind is the number of bits of a server's RSA key, or 0 for the kind of key that "ticketd certs" makes.
type keyKind int

const (
	ecdsaP256 keyKind = 0
	rsa2048   keyKind = 2048
	rsa4096   keyKind = 4096
)

func (k keyKind) String() string {
	if k == ecdsaP256 {
		return "ECDSA P-256"
	}
	return fmt.Sprint("RSA-", int(k))
}

// certificates are what the servers that start next use for TLS.
type certificates struct {
	cert, key, ca string // files in scratch
	client        *tls.Config
	rsaKeys       map[keyKind]*rsa.PrivateKey // are kept, because making one takes seconds
}

// newCertificate replaces the files of c.tls.
func (c *comparison) newCertificate(kind keyKind) error {
	dir, err := filepath.Abs(c.scratch) // Redis changes its directory
	if err != nil {
		return err
	}
	var options certtest.Options
	if kind != ecdsaP256 {
		if c.tls.rsaKeys[kind] == nil {
			if c.tls.rsaKeys[kind], err = rsa.GenerateKey(rand.Reader, int(kind)); err != nil {
				return err
			}
		}
		options.Key = c.tls.rsaKeys[kind]
	}
	authority := certtest.NewAuthority()
	c.tls.client = &tls.Config{RootCAs: authority.Pool()}
	c.tls.cert, c.tls.key, c.tls.ca, err = authority.Files(dir, options)
	return err
}
