package memberaddr

import (
	"net"
	"strings"
	"testing"
)

// FuzzAddress: an address that is accepted loses nothing that was written, and comes back
// unchanged from the text that stores and commands keep.
func FuzzAddress(f *testing.F) {
	for _, text := range []string{
		"locks-0.locks", "10.0.0.1", "[fe80::1%eth0]", "::1", "a:5225", "0.0.0.0",
		"10.0.0.1:5225,10.0.0.1:5226", "[::1]:1,a:2,wire3=a:4,http=a:3,tls=a:5", "a:1,a:2,tls=a:3,tls=a:4",
	} {
		f.Add(text)
	}
	like := Addresses{TLS: "other:5227", Wire3: "other:5228"}
	f.Fuzz(func(t *testing.T, text string) {
		a, err := ParseAddress(text, like)
		if err != nil {
			return
		}
		if again, err := ParseAddress(Format(a), Addresses{}); again != a {
			t.Errorf("%q is %+v, and comes back as %+v, %v", text, a, again, err)
		}
		if IsLong(text) && len(Format(a)) != len(text) {
			t.Errorf("%q is read as %q", text, Format(a))
		}
		for _, address := range All(a) {
			written := address
			if !IsLong(text) {
				written, _, _ = net.SplitHostPort(address)
			}
			if written == "" || !strings.Contains(text, written) {
				t.Errorf("%q gives the address %q", text, address)
			}
		}
	})
}
