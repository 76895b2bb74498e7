// Package certtest creates CAs and certificates for tests, as PEM or as files. It returns no
// errors for creating them, since all options are valid.
package certtest

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"time"
)

// Authority signs certificates.
type Authority struct {
	// PEM is its own certificate, which others trust.
	PEM  []byte
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// Options describes a certificate. The zero value is valid for an hour, for 127.0.0.1, as server
// and client.
type Options struct {
	// Hosts are names or IP addresses; nil: 127.0.0.1.
	Hosts []string
	// Begins and Ends are relative to now. Ends defaults to an hour.
	Begins, Ends time.Duration
	// ServerOnly forbids client authentication.
	ServerOnly bool
	// Key is the certificate's own; nil: a new one for ECDSA.
	Key crypto.Signer
}

// NewAuthority makes an authority that lasts for a year.
func NewAuthority() *Authority { return NewAuthorityFor(365 * 24 * time.Hour) }

// NewAuthorityFor makes an authority that is a year old, and whose own certificate ends after that time.
func NewAuthorityFor(left time.Duration) *Authority { return newAuthority("test authority", left, nil) }

// Intermediate makes an authority below a that is a year old, and whose own certificate ends after that time.
func (a *Authority) Intermediate(left time.Duration) *Authority {
	return newAuthority("intermediate of "+a.cert.Subject.CommonName, left, a)
}

// newAuthority makes a root if parent is nil.
func newAuthority(name string, left time.Duration, parent *Authority) *Authority {
	a := &Authority{key: newKey()}
	template := &x509.Certificate{
		SerialNumber:          serial(),
		Subject:               pkix.Name{CommonName: name},
		NotBefore:             time.Now().AddDate(-1, 0, 0),
		NotAfter:              time.Now().Add(left),
		IsCA:                  true,
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageCertSign,
	}
	if parent == nil {
		parent = &Authority{cert: template, key: a.key}
	}
	der := must(x509.CreateCertificate(rand.Reader, template, parent.cert, a.key.Public(), parent.key))
	a.cert = must(x509.ParseCertificate(der))
	a.PEM = block("CERTIFICATE", der)
	return a
}

// Issue makes a certificate and its key.
func (a *Authority) Issue(o Options) (cert, key []byte) {
	if o.Hosts == nil {
		o.Hosts = []string{"127.0.0.1"}
	}
	if o.Ends == 0 {
		o.Ends = time.Hour
	}
	now := time.Now()
	template := &x509.Certificate{
		SerialNumber: serial(),
		Subject:      pkix.Name{CommonName: "test"},
		NotBefore:    now.Add(o.Begins - time.Minute),
		NotAfter:     now.Add(o.Ends),
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	if o.ServerOnly {
		template.ExtKeyUsage = template.ExtKeyUsage[:1]
	}
	for _, host := range o.Hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	own := o.Key
	if own == nil {
		own = newKey()
	}
	der := must(x509.CreateCertificate(rand.Reader, template, a.cert, own.Public(), a.key))
	return block("CERTIFICATE", der), block("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(own)))
}

// Files writes a new certificate of the authority and its key, and the authority's
// own certificate, into dir, and returns their names.
func (a *Authority) Files(dir string, o Options) (cert, key, ca string, err error) {
	cert, key, ca = filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"), filepath.Join(dir, "ca.pem")
	certPEM, keyPEM := a.Issue(o)
	err = errors.Join(os.WriteFile(cert, certPEM, 0o600), os.WriteFile(key, keyPEM, 0o600), os.WriteFile(ca, a.PEM, 0o600))
	return cert, key, ca, err
}

// Pool returns a pool with the authority's certificate.
func (a *Authority) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(a.cert)
	return pool
}

func newKey() *ecdsa.PrivateKey { return must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)) }

func serial() *big.Int { return must(rand.Int(rand.Reader, big.NewInt(1<<62))) }

func block(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(fmt.Sprintf("BUG: no test certificate: %v", err))
	}
	return v
}
