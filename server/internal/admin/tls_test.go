package admin

import (
	"crypto/tls"
	"net/http"
	"strings"
	"testing"
)

func TestOverTLSAFollowerNamesTheLeaderWithHTTPS(t *testing.T) {
	for path := range changes {
		r := change(path)
		r.TLS = new(tls.ConnectionState)
		code, body := do(replacing(&NotLeaderError{HTTP: "b.example:5280"}, new(string)), r)
		if code != http.StatusMisdirectedRequest || !strings.Contains(body, "https://b.example:5280") {
			t.Errorf("%s: %d, %q", path, code, body)
		}
	}
}

func TestOverTLSOnlyTheNameOfTheHandshakeCountsAsTheServers(t *testing.T) {
	for name, accepted := range map[string]bool{"locks.example": true, "other.example": false, "": false} {
		for _, host := range []string{"locks.example:5280", "locks.example.:5280"} {
			r := change("/upgrade")
			r.Host, r.TLS = host, &tls.ConnectionState{ServerName: name}
			if code, body := do(replacing(nil, new(string)), r); (code == http.StatusOK) != accepted {
				t.Errorf("%q for %s: %d, %q", name, host, code, body)
			}
		}
	}
}
