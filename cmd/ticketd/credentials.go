package main

import (
	"crypto/tls"
	"log/slog"

	"github.com/VictoriaMetrics/metrics"

	"ticketing/credentials"
)

// known is what others know this server by, and it them. Each is nil where there is
// no file of it.
type known struct {
	tokens         *credentials.Kept[[][]byte]
	adminTokens    *credentials.Kept[[][]byte]
	clusterSecrets *credentials.Kept[[][]byte]
	tls            *credentials.Kept[*credentials.Certificate]
	peerTLS        *credentials.Kept[*credentials.Certificate]
}

// readSecrets reads the secrets that the flags name.
func (f *serveFlags) readSecrets() (k known, err error) {
	for _, s := range []struct {
		to         **credentials.Kept[[][]byte]
		flag, path string
	}{
		{&k.tokens, "--auth-token-file", f.AuthTokenFile},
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
	return k, nil
}

// checkTLS wants the flags that go together.
func (f *serveFlags) checkTLS() error {
	switch {
	case (f.TLSCert == "") != (f.TLSKey == ""),
		f.Cluster == "" && f.ListenTLS == "" && f.Listen3TLS == "" && f.TLSCert != "",
		(f.ListenTLS != "" || f.Listen3TLS != "") && f.TLSCert == "":
		return usage("--listen-tls or --listen3-tls, --tls-cert and --tls-key must be set together")
	case (f.PeerTLSCert == "") != (f.PeerTLSKey == ""), (f.PeerTLSCert == "") != (f.PeerTLSCA == ""):
		return usage("--peer-tls-cert, --peer-tls-key and --peer-tls-ca must be set together")
	}
	return nil
}

// readCertificates reads the certificates that the flags name.
func (k *known) readCertificates(f *serveFlags, m *membership) (err error) {
	if f.TLSCert != "" {
		host := ""
		if m != nil {
			host = m.me().tls
		}
		pair := credentials.Pair{CertFlag: "--tls-cert", Cert: f.TLSCert, KeyFlag: "--tls-key", Key: f.TLSKey}
		if k.tls, err = credentials.ForClients(pair, host); err != nil {
			return usageError{err}
		}
	}
	if f.PeerTLSCert != "" {
		pair := credentials.Pair{CertFlag: "--peer-tls-cert", Cert: f.PeerTLSCert, KeyFlag: "--peer-tls-key", Key: f.PeerTLSKey}
		if k.peerTLS, err = credentials.ForMembers(pair, "--peer-tls-ca", f.PeerTLSCA, m.me().peer); err != nil {
			return usageError{err}
		}
	}
	return nil
}

// configOf is how TLS uses a certificate, anew for each connection; nil without one.
func configOf(c *credentials.Kept[*credentials.Certificate]) func() *tls.Config {
	if c == nil {
		return nil
	}
	return func() *tls.Config { return c.Get().Config }
}

// watch returns who keeps everything current, and shows in metrics how that goes.
func (k *known) watch(set *metrics.Set, log *slog.Logger) *credentials.Watcher {
	w := credentials.NewWatcher(log)
	outdated := func(flag string, of interface{ Outdated() bool }) {
		set.NewGauge(`ticketd_credentials_outdated{flag="`+flag+`"}`, func() float64 {
			if of.Outdated() {
				return 1
			}
			return 0
		})
	}
	for _, s := range []struct {
		flag string
		kept *credentials.Kept[[][]byte]
	}{{"auth-token-file", k.tokens}, {"admin-token-file", k.adminTokens}, {"cluster-secret-file", k.clusterSecrets}} {
		if s.kept != nil {
			w.Secrets(s.kept)
			outdated(s.flag, s.kept)
		}
	}
	for _, c := range []struct {
		flag string
		kept *credentials.Kept[*credentials.Certificate]
	}{{"tls-cert", k.tls}, {"peer-tls-cert", k.peerTLS}} {
		if c.kept != nil {
			w.Certificate(c.kept)
			outdated(c.flag, c.kept)
			set.NewGauge(`ticketd_certificate_expiry_timestamp_seconds{flag="`+c.flag+`"}`, func() float64 {
				return float64(c.kept.Get().Leaf.NotAfter.Unix())
			})
		}
	}
	return w
}
