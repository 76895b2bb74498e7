package main

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"

	"ticketing/client"
	"ticketing/internal/api"
	"ticketing/internal/clientenv"
	"ticketing/proto"
)

// This file says what to do about a failed request. Where a secrets directory stands in for a flag, the advice names
// the directory's file, since the user has never given that flag.

// advise is explain, and also adds what to do.
func (f *secretsFolder) advise(err error) error {
	if advice := f.adviceOn(err); advice != "" {
		err = fmt.Errorf("%w; %s", err, advice)
	}
	return explain(err)
}

func (f *secretsFolder) adviceOn(err error) string {
	if response, ok := errors.AsType[api.ResponseError](err); ok {
		if advice := f.adviceOnResponse(response); advice != "" {
			return advice
		}
	}
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	switch {
	case errors.As(err, new(x509.HostnameError)):
		return "address the server by a name in its certificate"
	case errors.As(err, new(x509.CertificateInvalidError)):
		return "check this machine's clock, or replace the server's certificate"
	case untrusted && f.givesCA:
		return f.adviceOnFile(clientenv.CAFile, "the CA that signed it")
	case untrusted:
		return "pass the CA certificate that signed it with --tls-ca"
	case errors.Is(err, client.ErrAuth) && f.givesClientSecret:
		return f.adviceOnFile(clientenv.ClientSecretFile, "a secret that the server accepts")
	case errors.Is(err, client.ErrAuth):
		return "pass the server's secret with --auth-token-file, or none if it has none"
	case errors.Is(err, client.ErrDenied):
		return "check the prefixes of this secret in the server's --rights-file"
	case errors.Is(err, client.ErrLeaseTooLong):
		return "give a shorter --lease, --at-least or --after"
	case errors.Is(err, client.ErrProtocol) && f.https:
		return "check that the port in " + f.addressSource() + " is the server's port for locks over TLS"
	case errors.Is(err, client.ErrProtocol):
		return "check the port in " + f.addressSource() + ", and whether it needs --tls"
	case errors.Is(err, client.ErrUnavailable):
		return f.adviceOnOutage(err)
	}
	return ""
}

func (f *secretsFolder) adviceOnOutage(err error) string {
	const (
		ifFull       = "a server is at its limit on connections: stop some of its clients, or raise its --max-conns"
		ifLeaderless = "check that a majority of its members is running"
	)
	full := strings.Contains(err.Error(), string(proto.TooManyConnections)) // the client has no error value for this
	leaderless := errors.Is(err, client.ErrNoLeader)
	switch {
	case full && leaderless:
		return ifLeaderless + "; also, " + ifFull
	case full:
		return ifFull
	case leaderless:
		return ifLeaderless
	case f.https:
		return "check " + f.addressSource() + ", and that the server is running"
	}
	return "check " + f.addressSource() + ", that the server is running, and whether it needs --secrets-dir or --tls"
}

func (f *secretsFolder) adviceOnResponse(response api.ResponseError) string {
	unauthorized := response.Code == http.StatusUnauthorized
	switch {
	case unauthorized && f.givesAdminSecret:
		return f.adviceOnFile(clientenv.AdminSecretFile, "the server's admin secret")
	case response.TakesClientSecrets && f.givesClientSecret:
		return f.adviceOnFile(clientenv.ClientSecretFile, "a secret that the server accepts")
	case response.TakesClientSecrets:
		return "pass --auth-token-file (and --http, for another machine), or --admin-token-file"
	case unauthorized:
		return "pass the server's admin secret with --admin-token-file, or a host's directory with --secrets-dir; " +
			`to see who holds one key, "ticket inspect KEY" needs only the client secret`
	case response.Code == http.StatusBadRequest && strings.Contains(response.Body, "to an HTTPS server"): // the words of net/http
		return "pass --secrets-dir, or an https:// address in --http"
	}
	return ""
}

func (f *secretsFolder) adviceOnFile(name, wanted string) string {
	return fmt.Sprintf("%s does not have %s: give --secrets-dir a current copy of this cluster's directory", filepath.Join(f.dir, name), wanted)
}

// addressSource returns where the user has given the addresses for locks.
func (f *secretsFolder) addressSource() string {
	if f.givesAddresses {
		return filepath.Join(f.dir, clientenv.AddressesFile)
	}
	return "--addr"
}
