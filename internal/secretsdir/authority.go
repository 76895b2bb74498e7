package secretsdir

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"net"
	"slices"
	"time"

	"ticketing/internal/credentials"
)

const (
	// AuthorityDays is how long a new CA is valid.
	AuthorityDays = 3650
	// clockSlack lets a machine whose clock is behind accept a new certificate.
	clockSlack = 24 * time.Hour
	// A certificate is renewed in its last 30 days, or once it has only a third of a new one's
	// lifetime left, if that is less. Both come before credentials.WarnFrom, so a regular run prevents the alert.
	renewalWindow  = 30 * 24 * time.Hour
	renewalDivisor = 3
)

// keyPair is a certificate and its private key, in PEM.
type keyPair struct{ cert, key []byte }

// end returns when the certificate expires. It must be well-formed.
func (p keyPair) end() time.Time {
	certs, _ := credentials.ParseCertificates("", p.cert)
	return certs[0].NotAfter
}

// authority signs certificates.
type authority struct {
	cert *x509.Certificate
	key  any
}

func newAuthority(now time.Time) (keyPair, error) {
	return sign(nil, &x509.Certificate{
		// The random part keeps two CAs apart for programs that look one up by its name.
		Subject:   pkix.Name{CommonName: "ticketd CA " + rand.Text()[:8]},
		NotBefore: now.Add(-clockSlack), NotAfter: now.AddDate(0, 0, AuthorityDays),
		IsCA: true, MaxPathLenZero: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign, // Python rejects a CA without this
	})
}

// parseAuthority picks the certificate that belongs to the key. While the CA is being changed, there are two.
func parseAuthority(certs []*x509.Certificate, key []byte) (*authority, error) {
	for _, cert := range certs {
		if pair, err := credentials.ParsePair(encodeCertificate(cert.Raw), key); err == nil && cert.IsCA {
			return &authority{cert, pair.PrivateKey}, nil
		}
	}
	return nil, errors.New("they are not the certificate of a CA and its unencrypted key, in PEM")
}

// issue makes a certificate that serves clients, and both ends of a connection between members.
func (a *authority) issue(names []string, now time.Time, days int) (keyPair, error) {
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "ticketd"},
		NotBefore: now.Add(-clockSlack), NotAfter: a.limit(now.AddDate(0, 0, days)),
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	for _, name := range names {
		if ip := net.ParseIP(name); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, name)
		}
	}
	return sign(a, template)
}

// limit keeps a certificate from promising more than its CA, since alerts watch only the certificate.
func (a *authority) limit(end time.Time) time.Time {
	if end.After(a.cert.NotAfter) {
		return a.cert.NotAfter
	}
	return end
}

// dueForRenewal reports whether a certificate that ends at end is to be replaced by one that is valid
// for days. That is never true of the replacement, not even if the CA's own end cuts it short.
func (a *authority) dueForRenewal(end, now time.Time, days int) bool {
	next := now.AddDate(0, 0, days)
	window := min(renewalWindow, (next.Sub(now)+clockSlack)/renewalDivisor)
	return end.Sub(now) < window && a.limit(next).After(end)
}

// vouchesFor reports whether p is a usable certificate of this CA for exactly these names.
func (a *authority) vouchesFor(p keyPair, names []string, now time.Time) bool {
	_, damage := credentials.ParseCertificates("", p.cert)
	pair, err := credentials.ParsePair(p.cert, p.key)
	if damage != nil || err != nil || pair.Leaf.CheckSignatureFrom(a.cert) != nil || now.After(pair.Leaf.NotAfter) {
		return false
	}
	has := slices.Clone(pair.Leaf.DNSNames)
	for _, ip := range pair.Leaf.IPAddresses {
		has = append(has, ip.String())
	}
	slices.Sort(has)
	return slices.Equal(has, slices.Sorted(slices.Values(names)))
}

// isAmong reports whether the PEM text has the CA's certificate.
func (a *authority) isAmong(text []byte) bool {
	certs, _ := credentials.ParseCertificates("", text) // a damaged text has none
	return slices.ContainsFunc(certs, a.cert.Equal)
}

// sign makes a key, and a certificate for it. If by is nil, that signs itself. Every client can verify P-256.
func sign(by *authority, template *x509.Certificate) (keyPair, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return keyPair{}, err
	}
	if by == nil {
		by = &authority{template, key}
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, by.cert, key.Public(), by.key)
	if err != nil {
		return keyPair{}, err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	return keyPair{encodeCertificate(cert), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})}, err
}

func encodeCertificate(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}
