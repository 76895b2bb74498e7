package proxied

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/iotest"
)

func trust(t testing.TB, entries ...string) Trusted {
	trusted, err := ParseTrusted(entries)
	if err != nil {
		t.Fatal(err)
	}
	return trusted
}

func TestTrustedAddressesAndRanges(t *testing.T) {
	trusted := trust(t, "192.0.2.1", "198.51.100.0/24", "fe80::/64", "::ffff:203.0.113.0/120")
	for ip, want := range map[string]bool{
		"192.0.2.1": true, "192.0.2.2": false, "::ffff:192.0.2.1": true, "198.51.100.255": true, "198.51.101.0": false,
		"fe80::1%eth0": true, "::1": false, "127.0.0.1": false, "203.0.113.9": true,
	} {
		if got := trusted.Has(netip.MustParseAddr(ip)); got != want {
			t.Errorf("%s: %v", ip, got)
		}
	}
	for entry, want := range map[string]string{
		"proxy.example": "expected an IP", "192.0.2.1:80": "expected an IP", "192.0.2.0/33": "expected an IP", "": "expected an IP",
		"fe80::1%eth0": "expected an IP", "192.0.2.1/8": "192.0.2.1 for the one address, or 192.0.0.0/8",
	} {
		if _, err := ParseTrusted([]string{entry}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", entry, err)
		}
	}
}

func v2(command, family byte, rest string) string {
	return signatureV2 + string([]byte{command, family, byte(len(rest) >> 8), byte(len(rest))}) + rest
}

const (
	addresses4 = "\xc0\x00\x02\x07" + "\xc0\x00\x02\x01" + "\x9c\x40" + "\x14\x69"
	addresses6 = "\x20\x01\x0d\xb8\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x07" + "0123456789abcdef" + "\x9c\x40" + "\x14\x69"
	nobody     = "invalid AddrPort"
)

// headers maps each to the client that it names.
var headers = map[string]string{
	"PROXY TCP4 192.0.2.7 192.0.2.1 40000 5225\r\n":               "192.0.2.7:40000",
	"PROXY TCP6 2001:db8::7 2001:db8::1 40000 5225\r\n":           "[2001:db8::7]:40000",
	"PROXY TCP6 ::ffff:192.0.2.7 ::ffff:192.0.2.1 40000 5225\r\n": "192.0.2.7:40000",
	"PROXY UNKNOWN\r\n": nobody,
	"PROXY UNKNOWN " + strings.Repeat("f", 91) + "\r\n":                    nobody,
	v2(0x21, 0x11, addresses4):                                             "192.0.2.7:40000",
	v2(0x21, 0x21, addresses6):                                             "[2001:db8::7]:40000",
	v2(0x21, 0x11, addresses4+"\x04\x03\xe8"+strings.Repeat("\x00", 1000)): "192.0.2.7:40000",
	v2(0x20, 0x00, ""):                                                     nobody,
	v2(0x20, 0x11, addresses4):                                             nobody,
	v2(0x21, 0x31, strings.Repeat("\x00", 216)):                            nobody, // a Unix socket
}

var malformedHeaders = []string{
	"PROXY \r\n",
	"PROXY TCP4 192.0.2.7 192.0.2.1 40000\r\n",
	"PROXY TCP4 192.0.2.7 192.0.2.1 40000 5225 more\r\n",
	"PROXY TCP4 192.0.2.7 192.0.2.1 65536 5225\r\n",
	"PROXY TCP4 client.example 192.0.2.1 40000 5225\r\n",
	"PROXY TCP4 192.0.2.7 server.example 40000 5225\r\n",
	"PROXY TCP6 fe80::7%text fe80::1 40000 5225\r\n",
	"PROXY UDP4 192.0.2.7 192.0.2.1 40000 5225\r\n",
	"PROXY UNKNOWN " + strings.Repeat("f", 92) + "\r\n",
	v2(0x11, 0x11, addresses4),
	v2(0x22, 0x11, addresses4),
	v2(0x21, 0x11, addresses4[:11]),
	v2(0x21, 0x21, addresses4),
	v2(0x21, 0x11, strings.Repeat("\x00", HeaderMaxBytes))[:fixedBytes],
}

func TestParseHeader(t *testing.T) {
	for header, want := range headers {
		if client, n, err := ParseHeader([]byte(header + "next")); client.String() != want || n != len(header) || err != nil {
			t.Errorf("%q: %v, %d, %v", header, client, n, err)
		}
		for cut := range len(header) {
			if _, _, err := ParseHeader([]byte(header[:cut])); err != ErrIncomplete {
				t.Fatalf("%q: %v", header[:cut], err)
			}
		}
	}
	for _, header := range malformedHeaders {
		if client, _, err := ParseHeader([]byte(header)); !errors.Is(err, ErrMalformed) {
			t.Errorf("%q: %v, %v", header, client, err)
		}
	}
	for _, other := range []string{"\x16\x03\x01", "PROXYa", "Q", "\r\n\r\n\x01"} {
		if client, n, err := ParseHeader([]byte(other)); client.IsValid() || n != 0 || err != nil || ResemblesHeader([]byte(other)) {
			t.Errorf("%q: %v, %d, %v", other, client, n, err)
		}
	}
}

// stream is a connection from 192.0.2.1:1.
type stream struct {
	net.Conn
	r io.Reader
}

func (s stream) Read(b []byte) (int, error) { return s.r.Read(b) }
func (stream) RemoteAddr() net.Addr         { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 1} }

func TestOnlyATrustedPeerNamesAClient(t *testing.T) {
	const header = "PROXY TCP4 192.0.2.7 192.0.2.1 40000 5225\r\n"
	for proxy, want := range map[string]string{"192.0.2.1": "192.0.2.7:40000 " + header, "192.0.2.2": "192.0.2.1:1 " + header + header} {
		nc := trust(t, proxy).Wrap(stream{r: strings.NewReader(header + header)})
		b, err := io.ReadAll(nc)
		if got := fmt.Sprintf("%v %s", nc.RemoteAddr(), b); got != want || err != nil {
			t.Errorf("trusting %s: %q, %v", proxy, got, err)
		}
	}
}

// FuzzHeader: the verdict on a stream does not depend on how it is cut, and no byte after the header is lost.
func FuzzHeader(f *testing.F) {
	for header := range headers {
		f.Add([]byte(header + "next"))
	}
	for _, header := range malformedHeaders {
		f.Add([]byte(header))
	}
	trusted := trust(f, "192.0.2.1")
	f.Fuzz(func(t *testing.T, b []byte) {
		client, n, err := ParseHeader(b)
		if n > min(len(b), HeaderMaxBytes) || client.Addr().Zone() != "" || n == 0 && client.IsValid() || err == ErrIncomplete && len(b) >= HeaderMaxBytes {
			t.Fatalf("%v, %d, %v", client, n, err)
		}
		want := "192.0.2.1:1"
		if client.IsValid() {
			want = client.String()
		}
		for _, r := range []io.Reader{iotest.OneByteReader(bytes.NewReader(b)), iotest.DataErrReader(bytes.NewReader(b))} {
			nc := trusted.Wrap(stream{r: r})
			rest, failed := io.ReadAll(nc)
			if errors.Is(failed, ErrMalformed) != errors.Is(err, ErrMalformed) || nc.RemoteAddr().String() != want || err == nil && !bytes.Equal(rest, b[n:]) {
				t.Fatalf("at once %v, %d, %v; as a stream %v, %q, %v", client, n, err, nc.RemoteAddr(), rest, failed)
			}
		}
	})
}

func TestForwardedForCountsBackToTheFirstUntrustedAddress(t *testing.T) {
	trusted := trust(t, "192.0.2.0/30")
	f := func(peer, want string, lines ...string) {
		t.Helper()
		if got := fmt.Sprint(trusted.Forwarded(netip.MustParseAddr(peer), lines)); got != want {
			t.Errorf("%q from %s: %s, want %s", lines, peer, got, want)
		}
	}
	f("192.0.2.1", "[]")
	f("192.0.2.9", "[]", "192.0.2.7")
	f("192.0.2.1", "[192.0.2.7:0]", "192.0.2.7")
	f("192.0.2.1", "[192.0.2.7:0]", "127.0.0.1, 192.0.2.2,192.0.2.7")
	f("192.0.2.1", "[192.0.2.7:0]", "127.0.0.1", "192.0.2.7")
	f("192.0.2.1", "[192.0.2.2:0 192.0.2.7:40000]", "127.0.0.1, 192.0.2.7:40000", "::ffff:192.0.2.2")
	f("192.0.2.1", "[[2001:db8::7]:0]", "2001:db8::7")
	f("192.0.2.1", "[[2001:db8::7]:0]", "[2001:db8::7]")
	f("192.0.2.1", "[[fe80::7]:40000]", "[fe80::7%text]:40000")
	f("192.0.2.1", "["+nobody+"]", "127.0.0.1, unknown")
	f("192.0.2.1", "["+nobody+"]", "127.0.0.1,")
}

// FuzzForwardedFor: whatever a client sends, the entry that the proxy appends is the one that counts.
func FuzzForwardedFor(f *testing.F) {
	f.Add("127.0.0.1, [::1]:80, unknown")
	trusted, proxy := trust(f, "192.0.2.1"), netip.MustParseAddr("192.0.2.1")
	f.Fuzz(func(t *testing.T, sent string) {
		for _, lines := range [][]string{{sent, "192.0.2.7"}, {sent + ", 192.0.2.7"}} {
			if hops := trusted.Forwarded(proxy, lines); fmt.Sprint(hops) != "[192.0.2.7:0]" {
				t.Fatalf("%q: %v", lines, hops)
			}
		}
		for _, hop := range trusted.Forwarded(proxy, []string{sent}) {
			if hop.Addr().Zone() != "" {
				t.Fatalf("%q: %v", sent, hop)
			}
		}
	})
}

func TestTheOrderOfTrustedProxiesDoesNotShow(t *testing.T) {
	trusted, err := ParseTrusted([]string{"192.0.2.9", "192.0.2.0/30", "192.0.2.9/32"})
	if got := trusted.String(); err != nil || got != "192.0.2.0/30,192.0.2.9/32" {
		t.Errorf("got %s, %v", got, err)
	}
}
