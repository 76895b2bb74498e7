package main

import (
	"strings"
	"testing"

	"ticketing/server"
)

func TestWhatHTTPBeyondLoopbackRequires(t *testing.T) {
	secret := fileMaker(t, t.TempDir())("secret", "a secret")
	for name, tc := range map[string]struct {
		flags   serveFlags
		missing string // empty if the server may start
	}{
		"no lock calls":            {serveFlags{AdminTokenFile: secret}, ""},
		"both secrets":             {serveFlags{AllowPlainHTTP: true, AdminTokenFile: secret, AuthTokenFile: secret}, ""},
		"open to all":              {serveFlags{AllowPlainHTTP: true, Insecure: true}, ""},
		"open to all clients":      {serveFlags{AllowPlainHTTP: true, Insecure: true, AdminTokenFile: secret}, ""},
		"lock calls for anybody":   {serveFlags{AllowPlainHTTP: true, AdminTokenFile: secret}, "--auth-token-file"},
		"HTTPS with both secrets":  {serveFlags{SecretsDir: "folder", AdminTokenFile: secret, AuthTokenFile: secret}, ""},
		"HTTPS for anybody":        {serveFlags{SecretsDir: "folder", AdminTokenFile: secret}, "--auth-token-file"},
		"HTTPS for all clients":    {serveFlags{SecretsDir: "folder", AdminTokenFile: secret, Insecure: true}, ""},
		"only plain HTTP":          {serveFlags{AllowPlainHTTP: true}, "--admin-token-file"},
		"only insecure":            {serveFlags{Insecure: true}, "--admin-token-file"},
		"clients that need secret": {serveFlags{AllowPlainHTTP: true, Insecure: true, AuthTokenFile: secret}, "--admin-token-file"},
		"a member":                 {serveFlags{AllowPlainHTTP: true, Insecure: true, Cluster: "prod"}, "--admin-token-file"},
	} {
		secrets, err := tc.flags.readSecrets()
		if err != nil {
			t.Fatal(err)
		}
		err = tc.flags.checkReach(server.Addresses{HTTP: "192.0.2.1:5280"}, secrets, nil)
		if (err == nil) != (tc.missing == "") || err != nil && !strings.Contains(err.Error(), "set "+tc.missing) {
			t.Errorf("%s: got %v, want a demand for %q", name, err, tc.missing)
		}
	}
}
