package external

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"ticketing/internal/api"
	"ticketing/internal/connection"
	"ticketing/internal/credentials"
)

// attacher has what only Attach needs, and the cluster as far as it is known.
type attacher struct {
	Options
	cluster *Cluster
	tls     *tls.Config
	// adminSecret is nil if there is none.
	adminSecret   []byte
	hasRightsFile bool
}

func newAttacher(o Options) (a *attacher, err error) {
	o.Folder.HTTPS = o.Folder.HTTPS || o.TLS != nil && *o.TLS
	a = &attacher{Options: o, cluster: new(Cluster)}
	if a.adminSecret, err = readSecret(connection.SourceOf("--admin-token-file", o.Folder.GivesAdminSecret), o.Files.AdminSecret); err != nil {
		return nil, err
	}
	if a.cluster.Secret, err = readSecret(connection.SourceOf("--auth-token-file", o.Folder.GivesClientSecret), o.Files.ClientSecret); err != nil {
		return nil, err
	}
	if a.tls, err = o.Folder.TLSConfig(o.Files.CA); err != nil {
		return nil, err
	}
	a.cluster.admin.Do = directClient(a.tls.Clone()).Do
	return a, nil
}

func readSecret(flag, path string) ([]byte, error) {
	secret, err := credentials.ClientSecret(path)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", flag, err)
	}
	return secret, nil
}

// directClient uses no proxy, and keeps no connection that a fault could leave dead.
func directClient(config *tls.Config) *http.Client {
	config.ClientSessionCache = tls.NewLRUClientSessionCache(0) // a run asks each node ten times a second
	return &http.Client{
		Timeout:       attachTimeout,
		Transport:     &http.Transport{DisableKeepAlives: true, TLSClientConfig: config},
		CheckRedirect: connection.CheckRedirect,
	}
}

// logInOverHTTP finds the secret for /status. Like ticket, it uses the admin secret, or else
// the client secret if the server has a rights file.
func (a *attacher) logInOverHTTP(ctx context.Context, server url.URL) (s api.Status, err error) {
	_, err = a.cluster.admin.Ask(ctx, http.MethodGet, server.String()+"/rights")
	response, answered := errors.AsType[api.ResponseError](err)
	if err != nil && (!answered || wantsHTTPS(response)) {
		return s, err
	}
	a.hasRightsFile = response.TakesClientSecrets
	a.cluster.admin.Secret = string(a.adminSecret)
	if a.hasRightsFile && a.adminSecret == nil {
		a.cluster.admin.Secret = string(a.cluster.Secret)
	}
	return a.status(ctx, server)
}

// status asks a server for the first time, and so checks that the secrets may be sent there.
func (a *attacher) status(ctx context.Context, server url.URL) (s api.Status, err error) {
	if err := a.Folder.CheckAdminSecret(server); err != nil && a.adminSecret != nil {
		return s, err
	}
	if err := a.Folder.CheckClientSecret(server); err != nil && a.hasRightsFile && a.cluster.Secret != nil {
		return s, err
	}
	err = a.cluster.admin.GetJSON(ctx, server.String()+"/status", &s)
	return s, err
}

// wantsHTTPS knows the words of net/http.
func wantsHTTPS(response api.ResponseError) bool {
	return response.Code == http.StatusBadRequest && strings.Contains(response.Body, "to an HTTPS server")
}

// advise adds to an error what to do about it.
func (a *attacher) advise(err error) error {
	response, _ := errors.AsType[api.ResponseError](err)
	advice := a.Folder.AdviceOnCredentials(err)
	switch {
	case response.Code == http.StatusUnauthorized && a.Files.AdminSecret != "" && !a.Folder.GivesAdminSecret:
		advice = "check that --admin-token-file has the server's admin secret"
	case advice != "":
	case response.TakesClientSecrets:
		advice = "pass a secret of the rights file with --auth-token-file"
	case response.Code == http.StatusUnauthorized:
		advice = "pass the server's admin secret with --admin-token-file, or the directory @operators with --secrets-dir"
	case wantsHTTPS(response):
		advice = "pass --secrets-dir, or https:// addresses in --attach"
	default:
		return err
	}
	return fmt.Errorf("%w; %s", err, advice)
}
