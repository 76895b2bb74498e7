package credentials

import (
	"crypto/x509"
	"testing"
	"time"
)

func TestARenewedCAHidesItsOldCertificate(t *testing.T) {
	until := func(year int) *x509.Certificate {
		return &x509.Certificate{NotAfter: time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)}
	}
	leaf, old, renewed := until(2030), until(2031), until(2040)
	for _, chains := range [][][]*x509.Certificate{
		{{leaf, old}, {leaf, renewed}},
		{{leaf, renewed}, {leaf, old, until(2050)}},
	} {
		if got := longestLasting(chains); len(got) != 2 || got[1] != renewed {
			t.Errorf("got the chain whose CA ends in %d", got[1].NotAfter.Year())
		}
	}
	if got := longestLasting([][]*x509.Certificate{{leaf}}); len(got) != 1 {
		t.Errorf("a certificate that is its own CA has a chain of %d", len(got))
	}
}
