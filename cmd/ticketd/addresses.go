package main

import (
	"net"
	"strings"
)

const (
	defaultListen = "127.0.0.1:5225"
	defaultHTTP   = "127.0.0.1:5280"
)

// addresses are the listen addresses. An empty one is disabled.
type addresses struct{ listen, tls, wire3, wire3TLS, http, https, peer string }

// addresses resolves the listen addresses. Flags override the defaults, which in a
// cluster come from the member list.
func (f *serveFlags) addresses(m *membership) addresses {
	at := addresses{listen: defaultListen, http: defaultHTTP}
	if m != nil {
		own := m.ownEntry()
		at = addresses{listen: own.client, tls: own.tls, wire3: own.wire3, http: own.http, peer: own.peer}
	}
	for _, flag := range []struct {
		to    *string
		value string
	}{
		{&at.listen, f.Listen}, {&at.tls, f.ListenTLS}, {&at.peer, f.ListenPeer},
		{&at.wire3, f.Listen3}, {&at.wire3TLS, f.Listen3TLS}, {&at.https, f.ListenHTTPS},
	} {
		if flag.value != "" {
			*flag.to = flag.value
		}
	}
	if f.HTTP != nil {
		at.http = *f.HTTP
	}
	return at
}

// flagged is the address that a flag sets.
type flagged struct{ flag, value string }

func (at *addresses) flags() []flagged {
	return []flagged{
		{"--listen", at.listen}, {"--http", at.http}, {"--listen-tls", at.tls}, {"--listen-peer", at.peer},
		{"--listen3", at.wire3}, {"--listen3-tls", at.wire3TLS}, {"--listen-https", at.https},
	}
}

// httpHosts returns the configured names of the HTTP server.
func (p *resolvedConfig) httpHosts() []string {
	hosts := []string{p.at.http}
	if p.member != nil {
		hosts = append(hosts, p.member.ownEntry().http)
	}
	return hosts
}

// check requires well-formed, distinct addresses, and a certificate exactly if one of them
// uses TLS. What depends on the network is left to awaitAddresses.
func (at *addresses) check(c validatedFlags) error {
	for _, a := range at.flags() {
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
	if err := at.distinct(); err != nil {
		return err
	}
	switch {
	case at.tls != "" && c.tls == nil:
		return usage("--listen-tls %s requires --tls-cert and --tls-key", at.tls)
	case at.tls == "" && at.wire3TLS == "" && at.https == "" && c.tls != nil:
		return usage("--tls-cert and --tls-key have no effect: the member has no TLS address; set --listen-tls")
	}
	return nil
}

// distinct rejects an address that is used twice.
func (at *addresses) distinct() error {
	seen := map[string]string{}
	for _, a := range at.flags() {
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
func (f *serveFlags) checkReach(at addresses, c validatedFlags, loopback map[string]bool) error {
	for _, a := range []struct {
		flag, value string
		hasSecrets  bool
		want        string
	}{
		{"--listen", at.listen, c.clients.Required(), "--auth-token-file"},
		{"--listen-tls", at.tls, c.clients.Required(), "--auth-token-file"},
		{"--listen3", at.wire3, c.clients.Required(), "--auth-token-file"},
		{"--listen3-tls", at.wire3TLS, c.clients.Required(), "--auth-token-file"},
		{"--listen-https", at.https, c.clients.Required(), "--auth-token-file"},
		{"--listen-peer", at.peer, c.clusterSecrets != nil, "--cluster-secret-file"},
	} {
		if a.value != "" && !a.hasSecrets && !f.Insecure && !loopback[a.value] {
			return usage("%s %s is not a loopback address: set %s, bind to 127.0.0.1, or pass --insecure", a.flag, a.value, a.want)
		}
	}
	if at.http != "" && c.adminTokens == nil && c.clients.Rights == nil && !loopback[at.http] {
		return usage("--http %s is not a loopback address: set --admin-token-file or bind to 127.0.0.1", at.http)
	}
	return nil
}
