package admin

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"ticketing/internal/proxied"
)

// Route is the way that a request has taken, as far as trusted proxies tell.
type Route struct {
	// HTTPS says that the client has used TLS, to this server or to a proxy.
	HTTPS bool
	// Private says that the request has not travelled between machines in clear.
	Private bool
}

type routeKey struct{}

// RouteOf returns the route of a request.
func RouteOf(r *http.Request) Route {
	if route, ok := r.Context().Value(routeKey{}).(Route); ok {
		return route
	}
	peer, _ := netip.ParseAddrPort(r.RemoteAddr)
	return Route{HTTPS: r.TLS != nil, Private: r.TLS != nil || isLoopback(peer)}
}

// ProxyReason returns why a server without secrets must refuse r, or "". Such a server relies on loopback, but a
// proxy on its machine calls from there for anybody. The addresses in the header are no help, since nobody vouches for them.
func ProxyReason(r *http.Request) string {
	for _, header := range []string{"Forwarded", "X-Forwarded-For", "X-Real-IP"} {
		if len(r.Header.Values(header)) > 0 {
			return "this request has come through a proxy (" + header + "), and without secrets the server is only for its own machine: " +
				"set --auth-token-file, or pass --insecure"
		}
	}
	return ""
}

func isLoopback(a netip.AddrPort) bool { return a.Addr().IsLoopback() }

// BehindProxies gives next the requests of trusted proxies with the client's address in RemoteAddr,
// and with their Route. That address has no port unless the proxy names one. The server must be a Server.
func BehindProxies(trusted proxied.Trusted, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if peer, _ := netip.ParseAddrPort(r.RemoteAddr); trusted.Has(peer.Addr()) {
			r = fromClient(r, peer, trusted)
		}
		next.ServeHTTP(w, r)
	})
}

// fromClient returns a copy of r, which has come from the trusted proxy at peer.
func fromClient(r *http.Request, peer netip.AddrPort, trusted proxied.Trusted) *http.Request {
	client := peer
	if nc, ok := r.Context().Value(connKey{}).(net.Conn); ok {
		// A proxy that passes the bytes through names the client in a PROXY header. The HTTP headers are
		// then the client's own.
		client, _ = netip.ParseAddrPort(nc.RemoteAddr().String())
	}
	route := RouteOf(r)
	route.Private = route.Private && (route.HTTPS || isLoopback(client))
	if hops := trusted.Forwarded(client.Addr(), r.Header.Values("X-Forwarded-For")); len(hops) > 0 {
		route.HTTPS = usedHTTPS(r)
		remote := slices.ContainsFunc(hops, func(hop netip.AddrPort) bool { return !isLoopback(hop) })
		route.Private = route.Private && (route.HTTPS || !remote)
		if last := hops[len(hops)-1]; last.IsValid() {
			client = last
		}
	}
	r = r.WithContext(context.WithValue(r.Context(), routeKey{}, route))
	if r.RemoteAddr = client.String(); client.Port() == 0 {
		r.RemoteAddr = client.Addr().String()
	}
	return r
}

// usedHTTPS goes by what the nearest proxy says, or else by how it has called this server.
func usedHTTPS(r *http.Request) bool {
	schemes := strings.Join(r.Header.Values("X-Forwarded-Proto"), ",")
	if schemes == "" {
		return r.TLS != nil
	}
	return strings.EqualFold(strings.TrimSpace(schemes[strings.LastIndexByte(schemes, ',')+1:]), "https")
}
