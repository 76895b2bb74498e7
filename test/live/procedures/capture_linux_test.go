package procedures

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// capture records the TCP streams that cross the site's bridge.
type capture struct {
	site    *site
	socket  *os.File
	ended   chan struct{}
	streams []*stream
	current map[[2]netip.AddrPort]*stream // by sender and receiver
}

// stream is one direction of a connection.
type stream struct {
	from, to netip.AddrPort
	server   uint16 // the port that was dialled
	first    uint32 // the sequence number of data[0]
	data     []byte
}

// captureBufferBytes holds all the traffic of a test, so that a reader that is held up misses nothing.
const captureBufferBytes = 256 << 20

func (s *site) capture() *capture {
	c := &capture{site: s, ended: make(chan struct{}), current: map[[2]netip.AddrPort]*stream{}}
	s.network.run(root, "ip link set switch promisc on") // or it would not show what it forwards
	s.must(s.network.inNetwork(func() error {
		bridge, err := net.InterfaceByName("switch")
		if err != nil {
			return err
		}
		fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
		if err != nil {
			return err
		}
		c.socket = os.NewFile(uintptr(fd), "capture")
		if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, captureBufferBytes); err != nil {
			return err
		}
		all := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_ALL))
		return unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: all, Ifindex: bridge.Index})
	}))
	s.t.Cleanup(func() { _ = c.socket.Close() })
	go c.record()
	return c
}

// endMark is sent across the bridge, so that the reader knows when it has seen all that came before.
const endMark = "the end of the capture"

func (c *capture) record() {
	defer close(c.ended)
	for packet := make([]byte, 1<<17); ; {
		n, err := c.socket.Read(packet)
		if err != nil || bytes.HasSuffix(packet[:n], []byte(endMark)) {
			return
		}
		c.add(packet[:n])
	}
}

// add takes the TCP segment in an IPv4 packet. The site has no other addresses.
func (c *capture) add(ip []byte) {
	const syn, ack = 0x02, 0x10
	if len(ip) < 40 || ip[0]>>4 != 4 || ip[9] != unix.IPPROTO_TCP {
		return
	}
	tcp := ip[ip[0]&15*4:]
	end := func(address, port []byte) netip.AddrPort {
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte(address)), binary.BigEndian.Uint16(port))
	}
	ends := [2]netip.AddrPort{end(ip[12:], tcp), end(ip[16:], tcp[2:])}
	sequence, flags, payload := binary.BigEndian.Uint32(tcp[4:]), tcp[13], tcp[tcp[12]>>4*4:]
	s := c.current[ends]
	if flags&syn != 0 && (s == nil || s.first != sequence+1) {
		s = &stream{from: ends[0], to: ends[1], server: ends[1].Port(), first: sequence + 1}
		if flags&ack != 0 {
			s.server = ends[0].Port()
		}
		c.current[ends], c.streams = s, append(c.streams, s)
	}
	if s == nil || len(payload) == 0 {
		return
	}
	if at := int(int32(sequence - s.first)); at >= 0 { // a segment may come twice, or out of order
		s.data = append(s.data, make([]byte, max(0, at+len(payload)-len(s.data)))...)
		copy(s.data[at:], payload)
	}
}

// finish returns the ports that have carried data, and for each that has carried any in clear, an example.
// A stream counts as encrypted if all of it is TLS records, and none of the words is in it.
func (c *capture) finish(words ...string) (used []uint16, inClear map[uint16]string) {
	s := c.site
	s.network.run(root, "printf '%s' >/dev/udp/%s/9", endMark, addressOf("a"))
	select {
	case <-c.ended:
	case <-time.After(patience):
		s.t.Fatal("the capture does not see its end")
	}
	raw, err := c.socket.SyscallConn()
	s.must(err)
	s.must(raw.Control(func(fd uintptr) {
		if stats, err := unix.GetsockoptTpacketStats(int(fd), unix.SOL_PACKET, unix.PACKET_STATISTICS); err != nil || stats.Drops > 0 {
			s.t.Errorf("the capture is not complete: %+v, %v", stats, err)
		}
	}))
	ports, inClear := map[uint16]int{}, map[uint16]string{}
	for _, one := range c.streams {
		if len(one.data) > 0 {
			ports[one.server] += len(one.data)
		}
		if !isTLS(one.data) || slices.ContainsFunc(words, func(word string) bool { return bytes.Contains(one.data, []byte(word)) }) {
			inClear[one.server] = fmt.Sprintf("%v to %v: %.80q", one.from, one.to, one.data)
		}
	}
	s.t.Logf("%d streams; bytes by port: %v", len(c.streams), ports)
	return slices.Sorted(maps.Keys(ports)), inClear
}

// isTLS reports whether data is a handshake record and further records. The last may be cut off.
func isTLS(data []byte) bool {
	const changeCipher, handshake, application, headerBytes = 20, 22, 23, 5
	if len(data) > 0 && data[0] != handshake {
		return false
	}
	for len(data) >= headerBytes {
		if data[0] < changeCipher || data[0] > application || data[1] != 3 {
			return false
		}
		data = data[min(len(data), headerBytes+int(binary.BigEndian.Uint16(data[3:]))):]
	}
	return true
}
