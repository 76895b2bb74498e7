package main

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	"ticketing/internal/clientenv"
)

const (
	defaultPort     = "5225"
	defaultHTTPPort = "5280"
)

// lockAddrs returns the addresses in --addr, each once.
func (g *globals) lockAddrs() ([]string, error) {
	addrs, err := clientenv.Addrs("--addr", g.Addr)
	if err = cmp.Or(g.folder.err, err); err != nil {
		return nil, exitError{exitUsage, err}
	}
	return addrs, nil
}

// httpServers returns the servers in --http, or else the hosts in --addr.
func (g *globals) httpServers() (servers []url.URL, err error) {
	if g.folder.err != nil {
		return nil, exitError{exitUsage, g.folder.err}
	}
	for _, text := range clientenv.SplitList(g.HTTP) {
		if g.folder.https && !strings.Contains(text, "://") {
			text = withScheme("https", text)
		}
		server, err := parseServer(text)
		if err != nil {
			return nil, exitError{exitUsage, fmt.Errorf("--http %q: %w", text, err)}
		}
		servers = appendNew(servers, server)
	}
	if len(servers) > 0 {
		return servers, nil
	}
	addrs, err := g.lockAddrs()
	for _, addr := range addrs {
		host, _, _ := net.SplitHostPort(addr)
		servers = appendNew(servers, url.URL{Scheme: g.folder.scheme(), Host: net.JoinHostPort(host, defaultHTTPPort)})
	}
	return servers, err
}

// parseServer reads HOST:PORT, or a URL, whose path is the prefix of all routes.
func parseServer(text string) (url.URL, error) {
	if !strings.Contains(text, "://") {
		text = withScheme("http", text)
	}
	u, err := url.Parse(text)
	if err != nil || !isUsableHost(u.Host) || u.User != nil || u.Scheme != "http" && u.Scheme != "https" {
		return url.URL{}, errors.New("expected HOST:PORT or http://HOST:PORT, with commas between several")
	}
	if u.Port() != "" {
		err = clientenv.CheckPort(u.Port())
	}
	return url.URL{Scheme: u.Scheme, Host: u.Host, Path: strings.TrimRight(u.Path, "/")}, err
}

// isUsableHost reports whether requests can be sent to the host of a parsed URL. Package url
// reads some IPv6 zones that it cannot read again once it has written them.
func isUsableHost(host string) bool {
	_, err := url.Parse((&url.URL{Scheme: "http", Host: host}).String())
	return err == nil && host != "" && !strings.ContainsAny(host, `;"'=`)
}

func withScheme(scheme, address string) string {
	return scheme + "://" + strings.ReplaceAll(address, "%", "%25") // an IPv6 zone
}

func appendNew[T comparable](list []T, item T) []T {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}
