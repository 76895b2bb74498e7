package proxied

import (
	"net/netip"
	"slices"
	"strings"
)

// Forwarded follows the lines of an X-Forwarded-For header back from peer, which has sent them. Each
// proxy appends the address that it was called from, so an entry counts only if all addresses
// after it are trusted. The rest is whatever the client chose to send.
//
// It returns the entries that count, the client last. An entry without a port has port 0. One that
// is no address, such as "unknown", is the zero value and ends the list.
func (t Trusted) Forwarded(peer netip.Addr, lines []string) (hops []netip.AddrPort) {
	for _, line := range slices.Backward(lines) {
		for _, entry := range slices.Backward(strings.Split(line, ",")) {
			if !t.Has(peer) {
				return hops
			}
			hop := parseEntry(strings.TrimSpace(entry))
			hops, peer = append(hops, hop), hop.Addr()
		}
	}
	return hops
}

// parseEntry reads an address with or without a port.
func parseEntry(entry string) netip.AddrPort {
	hop, err := netip.ParseAddrPort(entry)
	if err != nil {
		hop = parseEndpoint(strings.TrimSuffix(strings.TrimPrefix(entry, "["), "]"), "0")
	}
	return netip.AddrPortFrom(hop.Addr().Unmap().WithZone(""), hop.Port())
}
