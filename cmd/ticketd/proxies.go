package main

import (
	"strings"

	"ticketing/internal/clientenv"
	"ticketing/internal/proxied"
	"ticketing/server"
)

// configureProxies reads --trusted-proxies and --http-host.
func (f *serveFlags) configureProxies(cfg *server.Config) (err error) {
	if cfg.TrustedProxies, err = proxied.ParseTrusted(clientenv.SplitList(f.TrustedProxies)); err != nil {
		return usage("--trusted-proxies %w", err)
	}
	cfg.HTTPHosts = clientenv.SplitList(f.HTTPHost)
	for _, name := range cfg.HTTPHosts {
		if strings.ContainsAny(name, "/*@") {
			return usage("--http-host %q: expected a host name such as locks.example, with no scheme, path or wildcard", name)
		}
	}
	return nil
}

// checkProxiedReach is checkReach for the machines that a trusted proxy brings to any address, even
// to one on loopback.
func (f *serveFlags) checkProxiedReach(at server.Addresses, c server.Credentials) error {
	const why = "--trusted-proxies lets other machines reach this server: "
	switch {
	case len(clientenv.SplitList(f.TrustedProxies)) == 0:
	case !c.Clients.Required() && !f.Insecure:
		return usage(why + "set --auth-token-file, or pass --insecure")
	case at.HTTP != "" && c.AdminSecrets == nil && c.Clients.Rights == nil && !f.isOpenToAll(c):
		return usage(why + "set --admin-token-file; a standalone server without any secret may pass --insecure --allow-plain-http instead")
	}
	return nil
}
