package proxied

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
)

const (
	signatureV1 = "PROXY "
	signatureV2 = "\r\n\r\n\x00\r\nQUIT\n"

	// lineMaxBytes is the limit that the protocol sets for version 1.
	lineMaxBytes = 107
	// fixedBytes of version 2 are the signature, the command, the family and the length.
	fixedBytes = len(signatureV2) + 4
	// HeaderMaxBytes leaves room for the optional fields of version 2, which are skipped.
	HeaderMaxBytes = 4 << 10

	// resemblanceBytes is as much as crypto/tls tells of a record that it has refused.
	resemblanceBytes = 5
)

// The command and the family of version 2.
const (
	commandLocal = 0x20 // the proxy speaks for itself, as in a health check
	commandProxy = 0x21
	familyTCP4   = 0x11
	familyTCP6   = 0x21
)

var (
	// ErrIncomplete means that more bytes are needed, if only to tell whether there is a header.
	ErrIncomplete = errors.New("incomplete PROXY header")
	// ErrMalformed is in the error for a header that cannot be read.
	ErrMalformed = errors.New("malformed PROXY header")
)

// ParseHeader reads the PROXY header at the front of a connection's bytes, and returns its length.
// That is 0 if the bytes begin with something else. client is the zero value if the header names no
// TCP client. The error is ErrIncomplete, or has ErrMalformed.
//
// A header cannot be mistaken for what a client sends first, which is a TLS record, a digest in
// base64, or for wire 3 a binary digest: one in 2^48 of those begins like version 1.
func ParseHeader(b []byte) (client netip.AddrPort, n int, err error) {
	switch {
	case mayBeginWith(b, signatureV1):
		client, n, err = parseV1(b)
	case mayBeginWith(b, signatureV2):
		client, n, err = parseV2(b)
	}
	if err != nil {
		return netip.AddrPort{}, 0, err
	}
	return netip.AddrPortFrom(client.Addr().Unmap(), client.Port()), n, nil
}

// ResemblesHeader reports whether b, which may be cut short, begins like a PROXY header.
func ResemblesHeader(b []byte) bool {
	return len(b) >= resemblanceBytes && (mayBeginWith(b, signatureV1) || mayBeginWith(b, signatureV2))
}

func mayBeginWith(b []byte, signature string) bool {
	n := min(len(b), len(signature))
	return string(b[:n]) == signature[:n]
}

func malformed(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{ErrMalformed}, args...)...)
}

// parseV1 reads "PROXY TCP4 SOURCE DESTINATION SOURCE-PORT DESTINATION-PORT\r\n".
func parseV1(b []byte) (client netip.AddrPort, n int, err error) {
	line, _, complete := bytes.Cut(b[:min(len(b), lineMaxBytes)], []byte("\r\n"))
	switch {
	case !complete && len(b) < lineMaxBytes:
		return client, 0, ErrIncomplete
	case !complete:
		return client, 0, malformed("the line has more than %d bytes", lineMaxBytes)
	}
	n = len(line) + len("\r\n")
	fields := strings.Split(string(line[len(signatureV1):]), " ")
	switch family := fields[0]; {
	case family == "UNKNOWN":
		return client, n, nil
	case len(fields) == 5 && (family == "TCP4" || family == "TCP6"):
		client = parseEndpoint(fields[1], fields[3])
		if client.IsValid() && parseEndpoint(fields[2], fields[4]).IsValid() {
			return client, n, nil
		}
	}
	return client, 0, malformed("%q", line)
}

// parseEndpoint returns the zero value for anything but an IP address and a port. A zone is
// free text, which must not get into listings and logs.
func parseEndpoint(address, port string) netip.AddrPort {
	ip, badIP := netip.ParseAddr(address)
	number, badPort := strconv.ParseUint(port, 10, 16)
	if badIP != nil || badPort != nil || ip.Zone() != "" {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(ip, uint16(number))
}

// parseV2 reads the fixed part, and then source, destination, source port and destination port.
func parseV2(b []byte) (client netip.AddrPort, n int, err error) {
	if len(b) < fixedBytes {
		return client, 0, ErrIncomplete
	}
	fixed := b[len(signatureV2):fixedBytes]
	command, family := fixed[0], fixed[1]
	n = fixedBytes + int(binary.BigEndian.Uint16(fixed[2:]))
	switch {
	case command != commandLocal && command != commandProxy:
		return client, 0, malformed("unknown version or command %#x", command)
	case n > HeaderMaxBytes:
		return client, 0, malformed("it has %d bytes, and the limit is %d", n, HeaderMaxBytes)
	case len(b) < n:
		return client, 0, ErrIncomplete
	case command == commandLocal || family != familyTCP4 && family != familyTCP6:
		return client, n, nil
	}
	addresses, ipBytes := b[fixedBytes:n], 4
	if family == familyTCP6 {
		ipBytes = 16
	}
	if len(addresses) < 2*(ipBytes+2) {
		return client, 0, malformed("%d bytes are too few for its addresses", len(addresses))
	}
	ip, _ := netip.AddrFromSlice(addresses[:ipBytes])
	return netip.AddrPortFrom(ip, binary.BigEndian.Uint16(addresses[2*ipBytes:])), n, nil
}
