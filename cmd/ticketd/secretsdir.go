package main

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"ticketing/consensus"
	"ticketing/internal/clientenv"
	"ticketing/internal/secretsdir"
	"ticketing/server"
)

// With --secrets-dir, a standalone server is meant for other machines.
const (
	defaultListenWithSecrets = ":5225"
	defaultHTTPWithSecrets   = ":5280"
)

// useSecretsDir sets the flags that were left out to the files of --secrets-dir. A secret that the folder lacks
// is left to checkReach. A certificate that it lacks is an error, and never a reason to serve in clear.
func (f *serveFlags) useSecretsDir(member bool) error {
	if f.SecretsDir == "" {
		return nil
	}
	if _, err := os.ReadDir(f.SecretsDir); errors.Is(err, fs.ErrPermission) {
		return usage("--secrets-dir: %w: give the directory and its files to user %d with chown -R", err, os.Geteuid())
	} else if err != nil {
		return usage("--secrets-dir: %w", err)
	}
	for _, file := range []struct {
		flag             *string
		name             string
		wanted, required bool
	}{
		{&f.TLSCert, clientenv.CertificateFile, true, true},
		{&f.TLSKey, clientenv.KeyFile, true, true},
		{&f.AuthTokenFile, clientenv.ClientSecretFile, true, false},
		{&f.AdminTokenFile, clientenv.AdminSecretFile, true, false},
		{&f.PeerTLSCert, clientenv.CertificateFile, member, true},
		{&f.PeerTLSKey, clientenv.KeyFile, member, true},
		{&f.PeerTLSCA, clientenv.CAFile, member, true},
		{&f.ClusterSecretFile, clientenv.ClusterSecretFile, member, false},
	} {
		if !file.wanted || *file.flag != "" {
			continue
		}
		path := filepath.Join(f.SecretsDir, file.name)
		if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) { // a broken link fails when it is read
			*file.flag = path
		} else if file.required {
			return usage("--secrets-dir %s has no %s: name the directory that \"ticketd certs\" made for this host", f.SecretsDir, file.name)
		}
	}
	return nil
}

// checkAlone keeps the hosts of a cluster from each becoming a standalone server, because --cluster was forgotten. Their
// clients would take them for one. A store that exists is left alone: its hosts may be about to grow into a cluster.
func (f *serveFlags) checkAlone(cfg *server.Config) error {
	if f.SecretsDir == "" || f.Cluster != "" || f.Standalone || f.RequireStore || !f.Memory && !cfg.LacksStore() {
		return nil
	}
	hosts, err := secretsdir.Hosts(f.SecretsDir)
	if err != nil {
		return usage("--secrets-dir: %w", err)
	}
	if list := strings.Join(hosts, ","); len(hosts) > 1 {
		return usage("--secrets-dir %s was made for several hosts, and separate servers on them would grant the same keys: "+
			"for a cluster, add --cluster NAME --members %s; if this is the only server, add --standalone", f.SecretsDir, list)
	}
	return nil
}

// encrypted moves the lock ports to TLS. A protocol that has an address for TLS of its own uses that. Its
// port in clear then stays open only if a flag asks for it, and checkClear keeps that on loopback.
func (f *serveFlags) encrypted(at server.Addresses) server.Addresses {
	encrypt := func(clear, secure *string, flag string) {
		if *secure == "" {
			flag = ""
		}
		*clear, *secure = flag, cmp.Or(*secure, *clear)
	}
	encrypt(&at.Listen, &at.TLS, f.Listen)
	encrypt(&at.Wire3, &at.Wire3TLS, f.Listen3)
	return at
}

// checkClear keeps the promise of --secrets-dir. loopback is as for checkReach.
func (f *serveFlags) checkClear(at server.Addresses, loopback map[string]bool) error {
	for _, a := range []flagged{{"--listen", at.Listen}, {"--listen3", at.Wire3}} {
		if f.SecretsDir != "" && a.value != "" && !loopback[a.value] {
			return usage("%s %s would serve other machines in clear, since TLS has an address of its own, and --secrets-dir forbids that: "+
				"leave the flag out, or bind it to 127.0.0.1", a.flag, a.value)
		}
	}
	return nil
}

// checkSecretsDir reads a folder as serve will for a member at these addresses.
func checkSecretsDir(dir string, at consensus.Addresses) error {
	if dir == "" {
		return nil
	}
	_, err := (&serveFlags{SecretsDir: dir}).readAsMember(at)
	return err
}
