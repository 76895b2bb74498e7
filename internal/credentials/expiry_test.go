package credentials

import (
	"crypto/x509"
	"slices"
	"testing"
	"time"
)

func TestWarningsDependOnTheLifetime(t *testing.T) {
	const day = 24 * time.Hour
	expires := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct{ lifetime, server, ca time.Duration }{
		{time.Hour, 15 * time.Minute, 15 * time.Minute},
		{6 * day, 36 * time.Hour, 36 * time.Hour},
		{80 * day, 14 * day, 20 * day},
		{3650 * day, 14 * day, 30 * day},
	} {
		for ca, want := range map[bool]time.Duration{false: c.server, true: c.ca} {
			if got := expires.Sub(WarnFrom(expires.Add(-c.lifetime), expires, ca)); got != want {
				t.Errorf("lifetime %v, CA %v: warnings begin %v ahead, want %v", c.lifetime, ca, got, want)
			}
		}
	}
}

// The first certificate to call for a warning need not be the first to expire.
func TestAShortLivedCertificateHidesNoWarningAboutItsCA(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	leaf := &x509.Certificate{NotBefore: now, NotAfter: now.Add(4 * time.Hour)}
	ca := &x509.Certificate{NotBefore: now.AddDate(-1, 0, 0), NotAfter: now.Add(caExpiryWarning + time.Hour)}
	c := &Certificate{Leaf: leaf, Issuers: []*x509.Certificate{ca}}
	if expires, warn := c.ChainExpires().Sub(now), c.ChainWarnFrom().Sub(now); expires != 4*time.Hour || warn != time.Hour {
		t.Errorf("the chain expires in %v, and warnings begin in %v", expires, warn)
	}
	for hours, want := range []*x509.Certificate{nil, ca, ca, leaf, leaf, leaf} {
		if c.expiring(now.Add(time.Duration(hours)*time.Hour)) != want {
			t.Errorf("after %d hours, the warning is about the wrong certificate", hours)
		}
	}
}

func TestOnlyItsRenewalHidesAnIntermediate(t *testing.T) {
	cert := func(subject, issuer, key string, year int) *x509.Certificate {
		return &x509.Certificate{
			RawSubject: []byte(subject), RawIssuer: []byte(issuer), RawSubjectPublicKeyInfo: []byte(key),
			NotAfter: time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC),
		}
	}
	old, renewed := cert("a", "root", "key", 2030), cert("a", "root", "key", 2040)
	if got := withoutRenewed([]*x509.Certificate{old, renewed}); !slices.Equal(got, []*x509.Certificate{renewed}) {
		t.Errorf("%d certificates are left, want only the renewed one", len(got))
	}
	others := []*x509.Certificate{old, cert("b", "root", "key", 2040), cert("a", "other", "key", 2040), cert("a", "root", "other", 2040)}
	if got := withoutRenewed(others); !slices.Equal(got, others) {
		t.Errorf("%d of %d unrelated certificates are left", len(got), len(others))
	}
}
