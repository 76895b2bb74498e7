package main

import (
	"cmp"
	"fmt"
	"net/url"
	"os"
	"slices"

	"github.com/alecthomas/kong"

	"ticketing/internal/clientenv"
)

// secretsFolder is what --secrets-dir means beyond the flags that it stands in for.
type secretsFolder struct {
	// err is reported only by the commands that need a server, so that "ticket help" still works.
	err             error
	https           bool // for the HTTP addresses that name no scheme
	adminSecretFile string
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
	if folder.Addrs != nil && !isGiven(command, "addr", "TICKET_ADDR") {
		g.Addr = folder.Addrs
	}
	if folder.CAFile != "" && !isGiven(command, "tls", "TICKET_TLS") {
		g.TLS = true
	}
	g.AuthTokenFile, g.TLSCA = cmp.Or(g.AuthTokenFile, folder.SecretFile), cmp.Or(g.TLSCA, folder.CAFile)
	g.folder = secretsFolder{err: err, https: folder.CAFile != "", adminSecretFile: folder.AdminSecretFile}
}

// isGiven tells a flag that has its default from one that was set to the same value.
func isGiven(command *kong.Context, flag, variable string) bool {
	return clientenv.Clean(os.Getenv(variable)) != "" ||
		slices.ContainsFunc(command.Path, func(p *kong.Path) bool { return p.Flag != nil && p.Flag.Name == flag })
}

// adminSecretFile keeps the folder's admin secret off the network in clear. An http:// that is left over
// in a script would give it away, although the server refuses the request.
func (g *globals) adminSecretFile(servers []url.URL) (string, error) {
	if g.AdminTokenFile != "" || g.folder.adminSecretFile == "" {
		return g.AdminTokenFile, nil
	}
	if i := slices.IndexFunc(servers, travelsInClear); i >= 0 {
		return "", exitError{exitUsage, fmt.Errorf("the admin secret of --secrets-dir is not sent in clear to %s: "+
			"use https://, or name the file with --admin-token-file", &servers[i])}
	}
	return g.folder.adminSecretFile, nil
}
