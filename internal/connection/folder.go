// Package connection has what ticket and ticketjepsen make of their connection flags: which files a
// secrets directory stands in for, how a server's HTTP address is written, where a secret may be sent,
// and what to advise when a server rejects a certificate or a secret.
//
// It is not part of the Go API.
package connection

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net/http"
	"net/url"

	"ticketing/internal/clientenv"
	"ticketing/internal/credentials"
)

// Files are the paths of --auth-token-file, --admin-token-file and --tls-ca. Each may be empty.
type Files struct{ ClientSecret, AdminSecret, CA string }

// Folder is what --secrets-dir means beyond the flags that it stands in for. The zero value is no folder.
type Folder struct {
	Dir   string
	Addrs []string // for locks; nil if the folder lists none
	HTTPS bool     // for the HTTP addresses that name no scheme
	// These say which of the files in use are the folder's, and were not named by a flag.
	GivesAdminSecret, GivesClientSecret, GivesCA bool
}

// ReadFolder looks into the secrets directory dir, which may be empty. It returns the files to use:
// those that were named, and the folder's for the rest. After an error, the folder gives none.
func ReadFolder(dir string, named Files) (Folder, Files, error) {
	found, err := clientenv.ReadFolder("--secrets-dir", dir)
	folder := Folder{
		Dir:               dir,
		Addrs:             found.Addrs,
		HTTPS:             found.CAFile != "",
		GivesAdminSecret:  named.AdminSecret == "" && found.AdminSecretFile != "",
		GivesClientSecret: named.ClientSecret == "" && found.SecretFile != "",
		GivesCA:           named.CA == "" && found.CAFile != "",
	}
	files := Files{
		ClientSecret: cmp.Or(named.ClientSecret, found.SecretFile),
		AdminSecret:  cmp.Or(named.AdminSecret, found.AdminSecretFile),
		CA:           cmp.Or(named.CA, found.CAFile),
	}
	return folder, files, err
}

// SourceOf returns the flag by which the user has given a file.
func SourceOf(flag string, isFromFolder bool) string {
	if isFromFolder {
		return "--secrets-dir"
	}
	return flag
}

// TLSConfig trusts the CAs in caFile, or those of the system if that is empty.
func (f *Folder) TLSConfig(caFile string) (*tls.Config, error) {
	authorities, err := credentials.Authorities(caFile)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", SourceOf("--tls-ca", f.GivesCA), err)
	}
	return &tls.Config{RootCAs: authorities}, nil
}

// CheckAdminSecret keeps the folder's admin secret off the network in clear. An http:// that is left over
// in a script would give it away, although the server refuses the request.
func (f *Folder) CheckAdminSecret(server url.URL) error {
	if f.GivesAdminSecret && TravelsInClear(server) {
		return fmt.Errorf("the admin secret of --secrets-dir is not sent in clear to %s: "+
			"use https://, or name the file with --admin-token-file", server.Host)
	}
	return nil
}

// MaySendClientSecret reports whether the client secret may go to a server that the user has named. That of
// a folder for TLS never travels in clear, since such an address is more likely left over than meant.
func (f *Folder) MaySendClientSecret(server url.URL) bool {
	return !TravelsInClear(server) || !(f.HTTPS && f.GivesClientSecret)
}

// CheckRedirect returns the policy for an http.Client. With HTTPS it follows none, because a
// redirect to http:// on the same host would take the secret along.
func (f *Folder) CheckRedirect() func(*http.Request, []*http.Request) error {
	if !f.HTTPS {
		return nil
	}
	return func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
}
