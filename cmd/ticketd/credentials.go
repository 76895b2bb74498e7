package main

import (
	"crypto/tls"
	"log/slog"

	"github.com/VictoriaMetrics/metrics"

	"ticketing/internal/credentials"
)

// credentialSet holds the server's secrets and certificates. A field is nil if its
// flag is not set.
type credentialSet struct {
	clients        *credentials.Clients // never nil
	adminTokens    *credentials.Reloadable[[][]byte]
	clusterSecrets *credentials.Reloadable[[][]byte]
	tls            *credentials.Reloadable[*credentials.Certificate]
	peerTLS        *credentials.Reloadable[*credentials.Certificate]
}

// readSecrets reads the secrets that the flags name.
func (f *serveFlags) readSecrets() (k credentialSet, err error) {
	k.clients = new(credentials.Clients)
	for _, s := range []struct {
		to         **credentials.Reloadable[[][]byte]
		flag, path string
	}{
		{&k.clients.Unnamed, "--auth-token-file", f.AuthTokenFile},
		{&k.adminTokens, "--admin-token-file", f.AdminTokenFile},
		{&k.clusterSecrets, "--cluster-secret-file", f.ClusterSecretFile},
	} {
		if s.path == "" {
			continue
		}
		if *s.to, err = credentials.Secrets(s.flag, s.path); err != nil {
			return k, usageError{err}
		}
	}
	k.clients.Rights, err = f.readRights()
	return k, err
}

// checkTLS validates the flags that must be set together.
func (f *serveFlags) checkTLS() error {
	switch {
	case f.ListenHTTPS != "" && (f.TLSCert == "" || f.TLSKey == ""):
		return usage("--listen-https requires --tls-cert and --tls-key")
	case (f.TLSCert == "") != (f.TLSKey == ""),
		f.Cluster == "" && f.ListenTLS == "" && f.Listen3TLS == "" && f.ListenHTTPS == "" && f.TLSCert != "",
		(f.ListenTLS != "" || f.Listen3TLS != "") && f.TLSCert == "":
		return usage("--listen-tls or --listen3-tls, --tls-cert and --tls-key must be set together")
	case (f.PeerTLSCert == "") != (f.PeerTLSKey == ""), (f.PeerTLSCert == "") != (f.PeerTLSCA == ""):
		return usage("--peer-tls-cert, --peer-tls-key and --peer-tls-ca must be set together")
	}
	return nil
}

// readCertificates reads the certificates that the flags name.
func (k *credentialSet) readCertificates(f *serveFlags, m *membership) (err error) {
	if f.TLSCert != "" {
		host := ""
		if m != nil {
			host = m.ownEntry().tls
		}
		pair := credentials.Pair{CertFlag: "--tls-cert", Cert: f.TLSCert, KeyFlag: "--tls-key", Key: f.TLSKey}
		if k.tls, err = credentials.ForClients(pair, host); err != nil {
			return usageError{err}
		}
	}
	if f.PeerTLSCert != "" {
		pair := credentials.Pair{CertFlag: "--peer-tls-cert", Cert: f.PeerTLSCert, KeyFlag: "--peer-tls-key", Key: f.PeerTLSKey}
		if k.peerTLS, err = credentials.ForMembers(pair, "--peer-tls-ca", f.PeerTLSCA, m.ownEntry().peer); err != nil {
			return usageError{err}
		}
	}
	return nil
}

// configOf returns a getter for the current TLS configuration, or nil without a
// certificate.
func configOf(c *credentials.Reloadable[*credentials.Certificate]) func() *tls.Config {
	if c == nil {
		return nil
	}
	return func() *tls.Config { return c.Get().Config }
}

// watch registers the credentials' metrics and returns the watcher that reloads them.
func (k *credentialSet) watch(set *metrics.Set, log *slog.Logger) *credentials.Watcher {
	w := credentials.NewWatcher(log)
	staleGauge := func(flag string, of interface{ Stale() bool }) {
		set.NewGauge(`ticketd_credentials_outdated{flag="`+flag+`"}`, func() float64 {
			if of.Stale() {
				return 1
			}
			return 0
		})
	}
	for _, s := range []struct {
		flag  string
		value *credentials.Reloadable[[][]byte]
	}{{"auth-token-file", k.clients.Unnamed}, {"admin-token-file", k.adminTokens}, {"cluster-secret-file", k.clusterSecrets}} {
		if s.value != nil {
			w.Secrets(s.value)
			staleGauge(s.flag, s.value)
		}
	}
	k.clients.Denied = logDenied(set, log)
	if rights := k.clients.Rights; rights != nil {
		w.Rights(rights)
		staleGauge("rights-file", rights)
	}
	for _, c := range []struct {
		flag  string
		value *credentials.Reloadable[*credentials.Certificate]
	}{{"tls-cert", k.tls}, {"peer-tls-cert", k.peerTLS}} {
		if c.value != nil {
			w.Certificate(c.value)
			staleGauge(c.flag, c.value)
			set.NewGauge(`ticketd_certificate_expiry_timestamp_seconds{flag="`+c.flag+`"}`, func() float64 {
				return float64(c.value.Get().Leaf.NotAfter.Unix())
			})
		}
	}
	return w
}
