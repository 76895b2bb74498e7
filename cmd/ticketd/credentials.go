package main

import (
	"ticketing/internal/credentials"
	"ticketing/internal/memberlist"
	"ticketing/server"
)

// readSecrets reads the secrets that the flags name.
func (f *serveFlags) readSecrets() (k server.Credentials, err error) {
	k.Clients = new(credentials.Clients)
	for _, s := range []struct {
		to         **credentials.Reloadable[[][]byte]
		flag, path string
	}{
		{&k.Clients.Unnamed, "--auth-token-file", f.AuthTokenFile},
		{&k.AdminSecrets, "--admin-token-file", f.AdminTokenFile},
		{&k.ClusterSecrets, "--cluster-secret-file", f.ClusterSecretFile},
	} {
		if s.path == "" {
			continue
		}
		if *s.to, err = credentials.Secrets(s.flag, s.path); err != nil {
			return k, usageError{err}
		}
	}
	k.Clients.Rights, err = f.readRights()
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
func (f *serveFlags) readCertificates(k *server.Credentials, m *memberlist.List) (err error) {
	if f.TLSCert != "" {
		host := ""
		if m != nil {
			host = m.Own().TLS
		}
		pair := credentials.Pair{CertFlag: "--tls-cert", Cert: f.TLSCert, KeyFlag: "--tls-key", Key: f.TLSKey}
		if k.TLS, err = credentials.ForClients(pair, host); err != nil {
			return usageError{err}
		}
	}
	if f.PeerTLSCert != "" {
		pair := credentials.Pair{CertFlag: "--peer-tls-cert", Cert: f.PeerTLSCert, KeyFlag: "--peer-tls-key", Key: f.PeerTLSKey}
		if k.PeerTLS, err = credentials.ForMembers(pair, "--peer-tls-ca", f.PeerTLSCA, m.Own().Peer); err != nil {
			return usageError{err}
		}
	}
	return nil
}

// readRights returns nil without --rights-file. With it, no port may be left open.
func (f *serveFlags) readRights() (*credentials.Reloadable[*credentials.Rights], error) {
	switch {
	case f.RightsFile == "":
		return nil, nil
	case f.Insecure:
		return nil, usage("--rights-file and --insecure are mutually exclusive")
	case f.Cluster != "" && f.ClusterSecretFile == "":
		return nil, usage("--rights-file requires --cluster-secret-file in a cluster, even on loopback")
	}
	rights, err := credentials.LoadRights("--rights-file", f.RightsFile)
	if err != nil {
		return nil, usageError{err}
	}
	return rights, nil
}
