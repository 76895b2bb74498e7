package main

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"slices"

	"ticketing/cmd/ticket/internal/exit"
	"ticketing/internal/clientenv"
	"ticketing/internal/connection"
)

const (
	defaultPort     = "5225"
	defaultHTTPPort = connection.DefaultHTTPPort
)

// lockAddrs returns the addresses in --addr, each once.
func (g *globals) lockAddrs() ([]string, error) {
	addrs, err := clientenv.Addrs("--addr", g.Addr)
	if err = cmp.Or(g.folder.err, err); err != nil {
		return nil, exit.Error{Code: exit.Usage, Err: err}
	}
	return addrs, nil
}

// httpServers returns the servers in --http, or else the hosts in --addr.
func (g *globals) httpServers() (servers []url.URL, err error) {
	if g.folder.err != nil {
		return nil, exit.Error{Code: exit.Usage, Err: g.folder.err}
	}
	for _, text := range clientenv.SplitList(g.HTTP) {
		server, err := connection.ParseServer(g.folder.Scheme(), text)
		if err != nil {
			return nil, exit.Error{Code: exit.Usage, Err: fmt.Errorf("--http %q: %w", text, err)}
		}
		servers = appendNew(servers, server)
	}
	if len(servers) > 0 {
		return servers, nil
	}
	addrs, err := g.lockAddrs()
	for _, addr := range addrs {
		host, _, _ := net.SplitHostPort(addr)
		servers = appendNew(servers, url.URL{Scheme: g.folder.Scheme(), Host: net.JoinHostPort(host, defaultHTTPPort)})
	}
	return servers, err
}

func appendNew[T comparable](list []T, item T) []T {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}
