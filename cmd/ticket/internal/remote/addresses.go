package remote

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

// The ports of a server, unless it was given others.
const (
	defaultPort     = "5225"
	DefaultHTTPPort = connection.DefaultHTTPPort
)

// lockAddrs returns the addresses in --addr, each once.
func (g *Globals) lockAddrs() ([]string, error) {
	addrs, err := clientenv.Addrs("--addr", g.Addr)
	if err = cmp.Or(g.Folder.err, err); err != nil {
		return nil, exit.Error{Code: exit.Usage, Err: err}
	}
	return addrs, nil
}

// httpServers returns the servers in --http, or else the hosts in --addr.
func (g *Globals) httpServers() (servers []url.URL, err error) {
	if g.Folder.err != nil {
		return nil, exit.Error{Code: exit.Usage, Err: g.Folder.err}
	}
	for _, text := range clientenv.SplitList(g.HTTP) {
		server, err := g.Folder.Server(text)
		if err != nil {
			return nil, exit.Error{Code: exit.Usage, Err: fmt.Errorf("--http %q: %w", text, err)}
		}
		servers = AppendNew(servers, server)
	}
	if len(servers) > 0 {
		return servers, nil
	}
	addrs, err := g.lockAddrs()
	for _, addr := range addrs {
		host, _, _ := net.SplitHostPort(addr)
		servers = AppendNew(servers, url.URL{Scheme: g.Folder.Scheme(), Host: net.JoinHostPort(host, DefaultHTTPPort)})
	}
	return servers, err
}

// AppendNew appends item unless list has it already.
func AppendNew[T comparable](list []T, item T) []T {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}
