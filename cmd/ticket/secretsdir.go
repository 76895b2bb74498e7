package main

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"

	"github.com/alecthomas/kong"

	"ticketing/internal/clientenv"
)

// secretsFolder is what --secrets-dir means beyond the flags that it stands in for.
type secretsFolder struct {
	// err is reported only by the commands that need a server, so that "ticket help" still works.
	err   error
	dir   string
	https bool // for the HTTP addresses that name no scheme
	// These say which of the settings in use are the folder's, and were not named by a flag.
	givesAddresses, givesAdminSecret, givesClientSecret, givesCA bool
}

func (f *secretsFolder) scheme() string {
	if f.https {
		return "https"
	}
	return "http"
}

// useSecretsDir takes from the folder what neither a flag nor a variable has set.
func (g *globals) useSecretsDir(command *kong.Context) {
	folder, err := clientenv.ReadFolder("--secrets-dir", g.SecretsDir)
	givesAddresses := folder.Addrs != nil && !isGiven(command, "addr", "TICKET_ADDR")
	if givesAddresses {
		g.Addr = folder.Addrs
	}
	if folder.CAFile != "" && !isGiven(command, "tls", "TICKET_TLS") {
		g.TLS = true
	}
	g.folder = secretsFolder{
		err: err, dir: g.SecretsDir, https: folder.CAFile != "", givesAddresses: givesAddresses,
		givesAdminSecret:  g.AdminTokenFile == "" && folder.AdminSecretFile != "",
		givesClientSecret: g.AuthTokenFile == "" && folder.SecretFile != "",
		givesCA:           g.TLSCA == "" && folder.CAFile != "",
	}
	g.AdminTokenFile, g.AuthTokenFile = cmp.Or(g.AdminTokenFile, folder.AdminSecretFile), cmp.Or(g.AuthTokenFile, folder.SecretFile)
	g.TLSCA = cmp.Or(g.TLSCA, folder.CAFile)
}

// sourceOf returns the flag by which the user has given a file.
func sourceOf(flag string, isFromFolder bool) string {
	if isFromFolder {
		return "--secrets-dir"
	}
	return flag
}

// isGiven tells a flag that has its default from one that was set to the same value.
func isGiven(command *kong.Context, flag, variable string) bool {
	return clientenv.Clean(os.Getenv(variable)) != "" ||
		slices.ContainsFunc(command.Path, func(p *kong.Path) bool { return p.Flag != nil && p.Flag.Name == flag })
}

// checkAdminSecret keeps the folder's admin secret off the network in clear. An http:// that is left over
// in a script would give it away, although the server refuses the request.
func (f *secretsFolder) checkAdminSecret(server url.URL) error {
	if f.givesAdminSecret && travelsInClear(server) {
		return fmt.Errorf("the admin secret of --secrets-dir is not sent in clear to %s: "+
			"use https://, or name the file with --admin-token-file", server.Host)
	}
	return nil
}

// checkRedirect returns the policy for an http.Client. With HTTPS it follows none, because a
// redirect to http:// on the same host would take the secret along.
func (f *secretsFolder) checkRedirect() func(*http.Request, []*http.Request) error {
	if !f.https {
		return nil
	}
	return func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
}
