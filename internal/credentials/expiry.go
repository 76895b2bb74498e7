package credentials

import (
	"crypto/x509"
	"slices"
	"time"
)

// WarnFrom returns when the warnings about a certificate's expiry begin. It is the one rule for
// the log, the metrics and the findings.
func WarnFrom(validFrom, expires time.Time, ca bool) time.Time {
	longest := expiryWarning
	if ca {
		longest = caExpiryWarning
	}
	return expires.Add(-min(longest, expires.Sub(validFrom)/expiryWarningDivisor))
}

// Chain returns Leaf, followed by Issuers.
func (c *Certificate) Chain() []*x509.Certificate {
	return append([]*x509.Certificate{c.Leaf}, c.Issuers...)
}

// ChainExpires returns when the first certificate of the chain expires.
func (c *Certificate) ChainExpires() time.Time { return slices.MinFunc(c.Chain(), byExpiry).NotAfter }

// ChainWarnFrom returns when the first warning about a certificate of the chain begins.
func (c *Certificate) ChainWarnFrom() time.Time {
	return c.warnFrom(slices.MinFunc(c.Chain(), func(a, b *x509.Certificate) int { return c.warnFrom(a).Compare(c.warnFrom(b)) }))
}

// expiring returns the first to expire of the certificates that call for a warning, or nil.
func (c *Certificate) expiring(now time.Time) *x509.Certificate {
	due := slices.DeleteFunc(c.Chain(), func(cert *x509.Certificate) bool { return now.Before(c.warnFrom(cert)) })
	if len(due) == 0 {
		return nil
	}
	return slices.MinFunc(due, byExpiry)
}

func (c *Certificate) warnFrom(cert *x509.Certificate) time.Time {
	return WarnFrom(cert.NotBefore, cert.NotAfter, cert != c.Leaf)
}

func byExpiry(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }

// withoutRenewed leaves out each certificate whose renewal is in the list too.
func withoutRenewed(certs []*x509.Certificate) []*x509.Certificate {
	return slices.DeleteFunc(slices.Clone(certs), func(old *x509.Certificate) bool {
		return slices.ContainsFunc(certs, func(c *x509.Certificate) bool {
			return c.NotAfter.After(old.NotAfter) && slices.Equal(c.RawSubject, old.RawSubject) &&
				slices.Equal(c.RawIssuer, old.RawIssuer) && slices.Equal(c.RawSubjectPublicKeyInfo, old.RawSubjectPublicKeyInfo)
		})
	})
}
