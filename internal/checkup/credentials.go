package checkup

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"ticketing/internal/api"
	"ticketing/internal/credentials"
)

// certificates names a certificate once, however many members and flags have it.
func certificates(now time.Time, views []*api.Status) (found []api.Finding) {
	type use struct {
		api.Certificate
		nodes []int
		flags []string
	}
	var uses []*use
	for _, s := range views {
		for _, c := range s.Vitals.Certificates {
			i := slices.IndexFunc(uses, func(u *use) bool { return same(u.Certificate, c) })
			if i < 0 {
				i, uses = len(uses), append(uses, &use{Certificate: c})
			}
			uses[i].nodes, uses[i].flags = append(uses[i].nodes, s.Node), append(uses[i].flags, c.Flag)
		}
	}
	for _, u := range uses {
		nodes, owner := distinct(u.nodes), "the server"
		if views[0].Cluster != "" {
			owner = views[0].NameNodes(nodes...)
		}
		which := fmt.Sprintf("the certificate (%s) of %s", nameFile(views[0], distinct(u.flags)...), owner)
		if u.CA {
			which = fmt.Sprintf("the CA certificate %q of %s", u.Subject, owner)
		}
		found = append(found, expiry(now, u.Certificate, nodes, which)...)
	}
	return found
}

func same(a, b api.Certificate) bool {
	return a.CA == b.CA && a.Subject == b.Subject && a.Expires.Equal(b.Expires)
}

func distinct[T cmp.Ordered](values []T) []T {
	return slices.Compact(slices.Sorted(slices.Values(values)))
}

// expiry judges c, which the text calls which.
func expiry(now time.Time, c api.Certificate, nodes []int, which string) []api.Finding {
	advice := `Renew it, with "ticketd certs --renew" if that command has made it, and replace the file. The server needs no restart`
	switch {
	case c.CA && c.Subject == c.Issuer:
		advice = "Every certificate that it has signed ends with it. Have all members and clients trust a new CA as well, and then replace the certificates"
	case c.CA:
		advice = "Every certificate that it has signed ends with it. Get a new intermediate certificate, and replace the files that contain this one or depend on it"
	}
	left, date := c.Expires.Sub(now), c.Expires.UTC().Format("2006-01-02 15:04 MST")
	switch {
	case now.Before(credentials.WarnFrom(c.ValidFrom, c.Expires, c.CA)):
		return nil
	case left < 0:
		return []api.Finding{finding(CertificateEnds, api.Critical, nodes, which+" expired on "+date, advice)}
	}
	when := fmt.Sprintf("in %d days", left.Round(day)/day)
	if left < 2*day {
		when = "in less than two days"
	}
	return []api.Finding{finding(CertificateEnds, api.Warning, nodes, fmt.Sprintf("%s expires %s, on %s", which, when, date), advice)}
}

// TrustedCAs judges those of this machine's CAs that have signed a certificate in views. A server
// need not have the CA that its clients trust, and then cannot report it.
func TrustedCAs(now time.Time, trusted []*x509.Certificate, views []*api.Status) (found []api.Finding) {
	var reported []api.Certificate
	for _, s := range views {
		reported = append(reported, s.Vitals.Certificates...)
	}
	// Of several with one name, which a renewal leaves behind, the one that lasts longest counts.
	trusted = slices.SortedFunc(slices.Values(trusted), func(a, b *x509.Certificate) int { return b.NotAfter.Compare(a.NotAfter) })
	seen := map[string]bool{}
	for _, ca := range trusted {
		c := api.Certificate{CA: true, Subject: ca.Subject.String(), Issuer: ca.Issuer.String(), ValidFrom: ca.NotBefore, Expires: ca.NotAfter}
		used := slices.ContainsFunc(reported, func(r api.Certificate) bool { return r.Issuer == c.Subject })
		named := slices.ContainsFunc(reported, func(r api.Certificate) bool { return same(r, c) })
		if used && !named && !seen[c.Subject] {
			found = append(found, expiry(now, c, nil, fmt.Sprintf("the CA certificate %q that this machine trusts", c.Subject))...)
		}
		seen[c.Subject] = true
	}
	return found
}

func outdatedFiles(s *api.Status) (found []api.Finding) {
	for _, flag := range s.Vitals.Outdated {
		found = append(found, finding(FileOutdated, api.Warning, []int{s.Node},
			fmt.Sprintf("%s could not reload a file (%s), and accepts nothing new from it", name(s), nameFile(s, flag)),
			`It would not start with that file. Look for "reload failed" in its log, and repair the file`))
	}
	return found
}
