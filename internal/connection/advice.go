package connection

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"

	"ticketing/client"
	"ticketing/internal/api"
	"ticketing/internal/clientenv"
)

// AdviceOnCredentials says what to do about a rejected certificate or secret. Where the folder stands in for
// a flag, the advice names the folder's file, since the user has never given that flag.
// It returns "" for other errors, and for an HTTP request whose secret did not come from the folder.
func (f *Folder) AdviceOnCredentials(err error) string {
	response, _ := errors.AsType[api.ResponseError](err)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	switch {
	case response.Code == http.StatusUnauthorized && f.GivesAdminSecret:
		return f.adviceOnFile(clientenv.AdminSecretFile, "the server's admin secret")
	case response.TakesClientSecrets && f.GivesClientSecret:
		return f.adviceOnFile(clientenv.ClientSecretFile, "a secret that the server accepts")
	case errors.Is(err, http.ErrSchemeMismatch):
		return "this port has no TLS, so write http:// before its address"
	case errors.As(err, new(x509.HostnameError)):
		return "address the server by a name in its certificate"
	case errors.As(err, new(x509.CertificateInvalidError)):
		return "check this machine's clock, or replace the server's certificate"
	case untrusted && f.GivesCA:
		return f.adviceOnFile(clientenv.CAFile, "the CA that signed it")
	case untrusted:
		return "pass the CA certificate that signed it with --tls-ca"
	case errors.Is(err, client.ErrAuth) && f.GivesClientSecret:
		return f.adviceOnFile(clientenv.ClientSecretFile, "a secret that the server accepts")
	case errors.Is(err, client.ErrAuth):
		return "pass the server's secret with --auth-token-file, or none if it has none"
	}
	return ""
}

func (f *Folder) adviceOnFile(name, wanted string) string {
	return fmt.Sprintf("%s does not have %s: give --secrets-dir a current copy of this cluster's directory", filepath.Join(f.Dir, name), wanted)
}
