package main

// This file lets one DNS name stand for all members. It is not enough to connect to any address of
// the name: the member there may hang, or be cut off from the others. So each address is asked like a
// server of its own, through a pinned URL. That keeps the name, for TLS and the Host header, and has
// the IP address as its fragment, which is never sent.

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"ticketing/internal/dial"
)

// lookupKept lets the connections that follow a lookup use its result, since a resolver may take seconds.
const lookupKept = time.Second

// remembering returns a lookup that keeps each result for lookupKept.
func remembering(lookup dial.Lookup) dial.Lookup {
	var kept sync.Map
	return func(ctx context.Context, host string) ([]string, error) {
		if ips, ok := kept.Load(host); ok {
			return ips.([]string), nil
		}
		ips, err := lookup(ctx, host)
		if err == nil {
			kept.Store(host, ips)
			time.AfterFunc(lookupKept, func() { kept.Delete(host) })
		}
		return ips, err
	}
}

func isPinned(server url.URL) bool { return server.Fragment != "" }

func unpinned(server url.URL) url.URL {
	server.Fragment = ""
	return server
}

// showServer returns a server's URL for a message.
func showServer(server url.URL) string {
	given := unpinned(server)
	return withIP(given.String(), server.Fragment)
}

// showHost returns a server's host and port for a message.
func showHost(server url.URL) string { return withIP(server.Host, server.Fragment) }

func withIP(text, ip string) string {
	if ip == "" {
		return text
	}
	return text + " (" + ip + ")"
}

// addressesOf returns a pinned URL for each IP address of a name that stands for several machines, and
// otherwise server itself. One address of each IP version is taken for one machine, as with localhost.
func (a *adminClient) addressesOf(ctx context.Context, server url.URL) ([]url.URL, error) {
	if isPinned(server) || !a.dialsDirectly(server) {
		return []url.URL{server}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, dialPatience)
	defer cancel()
	endpoints, err := dial.Resolve(ctx, a.network.lookup, net.JoinHostPort(server.Hostname(), server.Port()))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", server.Host, err)
	}
	var pinned []url.URL
	ipv6 := 0
	for _, endpoint := range endpoints {
		one := server
		one.Fragment, _, _ = net.SplitHostPort(endpoint)
		if pinned = append(pinned, one); strings.Contains(one.Fragment, ":") {
			ipv6++
		}
	}
	if ipv6 <= 1 && len(pinned)-ipv6 <= 1 {
		return []url.URL{server}, nil
	}
	return pinned, nil
}

// dialsDirectly is false if requests go through an HTTP proxy, which looks the name up itself.
func (a *adminClient) dialsDirectly(server url.URL) bool {
	transport, ok := a.http.Transport.(*http.Transport)
	if !ok || transport.Proxy == nil {
		return ok
	}
	proxy, err := transport.Proxy(&http.Request{URL: &server})
	return proxy == nil && err == nil
}

// everyAddress returns the given servers, with each name for several machines replaced by its addresses.
func (a *adminClient) everyAddress() []url.URL {
	return slices.Concat(inParallel(a.servers, func(server url.URL) []url.URL {
		addresses, err := a.addressesOf(context.Background(), server)
		if err != nil {
			return []url.URL{server} // a request to it reports the error
		}
		return addresses
	})...)
}

// hasOneMachine reports whether the user has named just one.
func (a *adminClient) hasOneMachine() bool { return len(a.servers) == 1 && len(a.everyAddress()) == 1 }

// firstAnswer is dial.First over all addresses of servers. A slow lookup delays no other server.
func firstAnswer[T any](ctx context.Context, a *adminClient, servers []url.URL, try func(context.Context, url.URL) (T, error)) (T, url.URL, error) {
	type answer struct {
		result T
		from   url.URL
	}
	first, _, err := dial.First(ctx, servers, func(ctx context.Context, server url.URL) (answer, error) {
		addresses, err := a.addressesOf(ctx, server)
		if err != nil {
			return answer{}, err
		}
		result, from, err := dial.First(ctx, addresses, func(ctx context.Context, address url.URL) (T, error) {
			result, err := try(ctx, address)
			if err != nil && isPinned(address) {
				err = fmt.Errorf("at %s: %w", address.Fragment, err)
			}
			return result, err
		}, nil)
		return answer{result, from}, err
	}, nil)
	return first.result, first.from, err
}

// clientFor returns a client that connects where server is pinned to. Each address needs a transport
// of its own, because a transport reuses any connection that it has to the name.
func (a *adminClient) clientFor(server url.URL) *http.Client {
	client := a.http
	if !isPinned(server) {
		return &client
	}
	name, ip := server.Hostname(), server.Fragment
	transport := a.http.Transport.(*http.Transport).Clone()
	transport.DialContext = func(ctx context.Context, kind, addr string) (net.Conn, error) {
		if host, port, _ := net.SplitHostPort(addr); strings.EqualFold(host, name) { // a redirect may name another
			addr = net.JoinHostPort(ip, port)
		}
		return a.network.dial(ctx, kind, addr)
	}
	kept, _ := a.pinnedTransports.LoadOrStore(showHost(server), transport)
	client.Transport = kept.(*http.Transport)
	return &client
}
