package load

import (
	"context"
	"fmt"
	"net"
	"strings"
)

// parseAddrs reads a list of ADDRESS or ADDRESS=PROXY, separated by commas.
func parseAddrs(list string) (addrs []string, proxies map[string]string) {
	proxies = map[string]string{}
	for entry := range strings.SplitSeq(list, ",") {
		addr, proxy, hasProxy := strings.Cut(entry, "=")
		addrs = append(addrs, addr)
		if hasProxy {
			proxies[addr] = proxy
		}
	}
	return addrs, proxies
}

// DialProxy connects to the proxy in front of addr. It refuses any other address, so that no redirect leads past the delay.
func (r Run) DialProxy(ctx context.Context, addr string) (net.Conn, error) {
	proxy, found := r.Proxies[addr]
	if !found {
		return nil, fmt.Errorf("%s has no proxy", addr)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", proxy)
}
