package admin

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"

	"ticketing/internal/api"
)

// requireSameOrigin rejects requests that a page of another site may have caused.
func requireSameOrigin(hosts []string, next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if why := csrfReason(r, hosts); why != "" {
			http.Error(w, why, http.StatusForbidden)
			return
		}
		next(w, r)
	}
}

// csrfReason returns why r may be forged, or "".
func csrfReason(r *http.Request, hosts []string) string {
	if r.Header.Get(api.ChangeHeader) != "1" {
		return "missing required header " + api.ChangeHeader + ": 1"
	}
	if r.TLS != nil { // a browser has checked this name against our certificate; TLS drops its final dot
		hosts = append(slices.Clip(hosts), r.TLS.ServerName, r.TLS.ServerName+".")
	}
	return CrossSiteReason(r, hosts)
}

// CrossSiteReason returns why a POST may come from a page of another site, or "". hosts
// are the server's names.
func CrossSiteReason(r *http.Request, hosts []string) string {
	scheme := "http://"
	if RouteOf(r).HTTPS {
		scheme = "https://"
	}
	switch origin := r.Header.Get("Origin"); {
	case origin != "" && origin != scheme+r.Host:
		return fmt.Sprintf("cross-origin request from %q rejected", origin)
	case !isOwnHost(r.Host, hosts):
		return unknownHost(r.Host)
	}
	return ""
}

func unknownHost(host string) string {
	return fmt.Sprintf("unknown host %q: use the server's IP address or configured name, or add this one with --http-host", host)
}

// isOwnHost reports whether a Host header is an IP address, localhost or one of hosts.
// Any other name may belong to a site that has pointed it at this server.
func isOwnHost(host string, hosts []string) bool {
	name := hostname(host)
	if net.ParseIP(name) != nil || strings.EqualFold(name, "localhost") {
		return true
	}
	return slices.ContainsFunc(hosts, func(known string) bool { return strings.EqualFold(name, hostname(known)) })
}

// hostname strips the port, if there is one.
func hostname(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		return name
	}
	return strings.Trim(host, "[]")
}
