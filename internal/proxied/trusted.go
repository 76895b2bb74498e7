// Package proxied learns the address of a client from a proxy that the operator trusts. It reads
// the PROXY protocol, versions 1 and 2, and the HTTP header X-Forwarded-For.
//
// docs/PROXIES.md has the rules as an operator sees them.
package proxied

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// Trusted lists the addresses that may name a client. The zero value trusts nobody.
type Trusted []netip.Prefix

// ParseTrusted reads IP addresses and CIDR ranges. It takes no names, because whoever answers
// for a name could then become a proxy.
func ParseTrusted(entries []string) (t Trusted, err error) {
	for _, entry := range entries {
		r, err := netip.ParsePrefix(entry)
		if ip, notIP := netip.ParseAddr(entry); notIP == nil && ip.Zone() == "" {
			r, err = netip.PrefixFrom(ip, ip.BitLen()), nil
		}
		switch {
		case err != nil:
			return nil, fmt.Errorf("%q: expected an IP address or a range, such as 10.0.0.5 or 10.0.0.0/24", entry)
		case r != r.Masked():
			return nil, fmt.Errorf("%q: write %s for the one address, or %s for the whole range", entry, r.Addr(), r.Masked())
		case r.Addr().Is4In6():
			r = netip.PrefixFrom(r.Addr().Unmap(), r.Bits()-96)
		}
		t = append(t, r)
	}
	return t, nil
}

// Has reports whether ip is a trusted proxy.
func (t Trusted) Has(ip netip.Addr) bool {
	ip = ip.Unmap().WithZone("")
	return slices.ContainsFunc(t, func(r netip.Prefix) bool { return r.Contains(ip) })
}

// HasPeer reports whether the other end of nc is a trusted proxy.
func (t Trusted) HasPeer(nc net.Conn) bool {
	peer, ok := nc.RemoteAddr().(*net.TCPAddr)
	return ok && t.Has(peer.AddrPort().Addr())
}

// String lists the ranges, with commas between them. It is the same whatever their order, since
// members are compared by it.
func (t Trusted) String() string {
	texts := make([]string, len(t))
	for i, r := range t {
		texts[i] = r.String()
	}
	slices.Sort(texts)
	return strings.Join(slices.Compact(texts), ",")
}
