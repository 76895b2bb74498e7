package main

import (
	"net"
	"strings"

	"ticketing/consensus"
	"ticketing/internal/clientenv"
	"ticketing/server"
)

const (
	defaultListen = "127.0.0.1:5225"
	defaultHTTP   = "127.0.0.1:5280"
)

// addresses resolves the listen addresses. Flags override the defaults, which in a
// cluster are the member's own addresses.
func (f *serveFlags) addresses(own consensus.Addresses) server.Addresses {
	at := server.Addresses{Listen: defaultListen, HTTP: defaultHTTP}
	if own != (consensus.Addresses{}) {
		at = server.MemberAddresses(own)
	} else if f.SecretsDir != "" {
		at = server.Addresses{Listen: defaultListenWithSecrets, HTTP: defaultHTTPWithSecrets}
	}
	for _, flag := range []struct {
		to    *string
		value string
	}{
		{&at.Listen, f.Listen}, {&at.TLS, f.ListenTLS}, {&at.Peer, f.ListenPeer},
		{&at.Wire3, f.Listen3}, {&at.Wire3TLS, f.Listen3TLS}, {&at.HTTPS, f.ListenHTTPS},
	} {
		if flag.value != "" {
			*flag.to = flag.value
		}
	}
	if f.HTTP != nil {
		at.HTTP = *f.HTTP
	}
	if f.SecretsDir != "" {
		return f.encrypted(at)
	}
	return at
}

// flagged is the address that a flag sets.
type flagged struct{ flag, value string }

func addressFlags(at server.Addresses) []flagged {
	return []flagged{
		{"--listen", at.Listen}, {"--http", at.HTTP}, {"--listen-tls", at.TLS}, {"--listen-peer", at.Peer},
		{"--listen3", at.Wire3}, {"--listen3-tls", at.Wire3TLS}, {"--listen-https", at.HTTPS},
	}
}

// checkAddresses requires well-formed, distinct addresses, and a certificate exactly if one of them
// uses TLS. What depends on the network is left to awaitAddresses.
func checkAddresses(at server.Addresses, hasCertificate bool) error {
	for _, a := range addressFlags(at) {
		if a.value == "" {
			continue
		}
		_, port, err := net.SplitHostPort(a.value)
		if err == nil {
			_, err = net.LookupPort("tcp", port)
		}
		if err != nil {
			return usage("%s: %w", a.flag, err)
		}
	}
	if err := checkDistinct(at); err != nil {
		return err
	}
	switch {
	case at.TLS != "" && !hasCertificate:
		return usage("--listen-tls %s requires --tls-cert and --tls-key", at.TLS)
	case at.TLS == "" && at.Wire3TLS == "" && at.HTTPS == "" && hasCertificate:
		return usage("--tls-cert and --tls-key have no effect: the member has no TLS address; set --listen-tls")
	}
	return nil
}

// checkDistinct rejects an address that is used twice.
func checkDistinct(at server.Addresses) error {
	seen := map[string]string{}
	for _, a := range addressFlags(at) {
		if other, taken := seen[a.value]; taken && !strings.HasSuffix(a.value, ":0") {
			return usage("%s and %s use the same address %s", other, a.flag, a.value)
		}
		if a.value != "" {
			seen[a.value] = a.flag
		}
	}
	return nil
}

// checkReach requires secrets for the addresses that are not in the set loopback.
func (f *serveFlags) checkReach(at server.Addresses, c server.Credentials, loopback map[string]bool) error {
	if err := f.checkProxiedReach(at, c); err != nil {
		return err
	}
	for _, a := range []struct {
		flag, value string
		hasSecrets  bool
		want        string
		file        string // what takes the place of want in --secrets-dir
	}{
		{"--listen", at.Listen, c.Clients.Required(), "--auth-token-file", clientenv.ClientSecretFile},
		{"--listen-tls", at.TLS, c.Clients.Required(), "--auth-token-file", clientenv.ClientSecretFile},
		{"--listen3", at.Wire3, c.Clients.Required(), "--auth-token-file", clientenv.ClientSecretFile},
		{"--listen3-tls", at.Wire3TLS, c.Clients.Required(), "--auth-token-file", clientenv.ClientSecretFile},
		{"--listen-https", at.HTTPS, c.Clients.Required(), "--auth-token-file", clientenv.ClientSecretFile},
		{"--listen-peer", at.Peer, c.ClusterSecrets != nil, "--cluster-secret-file", clientenv.ClusterSecretFile},
	} {
		if a.value != "" && !a.hasSecrets && !f.Insecure && !loopback[a.value] {
			return usage("%s %s is not a loopback address: %sset %s, bind to 127.0.0.1, or pass --insecure", a.flag, a.value, f.folderAdvice(a.file), a.want)
		}
	}
	switch {
	case at.HTTP == "" || loopback[at.HTTP]:
		return nil
	case c.AdminSecrets == nil && c.Clients.Rights == nil && !f.isOpenToAll(c):
		return usage("--http %s is not a loopback address: %sset --admin-token-file, or bind to 127.0.0.1; "+
			"a standalone server without any secret may pass --insecure --allow-plain-http instead", at.HTTP, f.folderAdvice(clientenv.AdminSecretFile))
	case f.AllowPlainHTTP && !c.Clients.Required() && !f.Insecure:
		return usage("--http %s is not a loopback address, and --allow-plain-http serves lock calls there: "+
			"set --auth-token-file, bind to 127.0.0.1, or pass --insecure", at.HTTP)
	case f.SecretsDir != "" && !c.Clients.Required() && !f.Insecure:
		return usage("--http %s is not a loopback address, and --secrets-dir serves lock calls there: "+
			"put %s into the directory, set --auth-token-file, bind to 127.0.0.1, or pass --insecure", at.HTTP, clientenv.ClientSecretFile)
	}
	return nil
}

// folderAdvice begins a list of remedies with the easiest. file is what a secrets directory would have to hold.
func (f *serveFlags) folderAdvice(file string) string {
	if f.SecretsDir != "" {
		return "put " + file + " into the directory, "
	}
	return `give --secrets-dir a directory from "ticketd certs", `
}

// isOpenToAll reports whether every caller of --http may take and release any lock. The operators'
// routes then have little left to protect, unless there are members that they could change.
func (f *serveFlags) isOpenToAll(c server.Credentials) bool {
	return f.Insecure && f.AllowPlainHTTP && !c.Clients.Required() && f.Cluster == ""
}
