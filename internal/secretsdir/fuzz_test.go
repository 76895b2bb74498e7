package secretsdir

import (
	"path/filepath"
	"testing"
	"time"

	"ticketing/internal/clientenv"
	"ticketing/internal/credentials"
	"ticketing/test/kit/require"
)

// A host that is accepted stays inside the directory, gets a certificate, and has an address that clients can read.
func FuzzParseHost(f *testing.F) {
	for _, seed := range []string{"A.example:6000,192.0.2.1,*.a", "[2001:db8::1]:1", "::ffff:192.0.2.1", "_a-.b_", "../a", "a:+1", "[a]"} {
		f.Add(seed)
	}
	now := time.Now()
	pair, err := newAuthority(now)
	if err != nil {
		f.Fatal(err)
	}
	ca, err := parseAuthority(require.Value(credentials.ParseCertificates("", pair.cert)), pair.key)
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var l roster
		h, err := ParseHost(text)
		if err != nil || l.apply(&Request{Hosts: []Host{h}}) != nil {
			return
		}
		if folder := h.folder(); filepath.Base(folder) != folder || folder[0] == '.' {
			t.Errorf("the folder is %q", folder)
		}
		if _, err := clientenv.Addrs("addresses", l.addresses()); err != nil {
			t.Error(err)
		}
		if p, err := ca.issue(l.certified(h), now, 1); err != nil || !ca.vouchesFor(p, l.certified(h), now) {
			t.Errorf("no usable certificate for %q: %v", l.certified(h), err)
		}
	})
}
