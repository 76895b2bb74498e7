package testbed

import (
	"encoding/binary"
	"fmt"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// socketOwner identifies a dialler by the process that has the other end of c open,
// because TLS hides its hello.
func (g *Cluster) socketOwner(c *net.TCPConn) (from int, _ []byte, err error) {
	inode, err := socketInode(c.RemoteAddr().(*net.TCPAddr), c.LocalAddr().(*net.TCPAddr))
	if err != nil {
		return 0, nil, err
	}
	owns := func(pid int) bool { return openFiles(pid)[fmt.Sprintf("socket:[%d]", inode)] != "" }
	for n := 1; n <= g.Size(); n++ {
		if g.Running(n) && owns(g.PID(n)) {
			return n, nil, nil
		}
		if server := g.Copy(n); server != nil && owns(server.PID()) {
			return n, nil, nil
		}
	}
	if g.operator != nil {
		if join := g.operator.joining.Load(); join != nil && owns(join.pid) {
			return join.node, nil, nil
		}
	}
	return 0, nil, fmt.Errorf("no node has dialled from %v", c.RemoteAddr())
}

// The messages of sock_diag(7).
type (
	socketID struct {
		LocalPort, RemotePort [2]byte
		LocalIP, RemoteIP     [16]byte
		_                     uint32
		Cookie                int64
	}
	socketRequest struct {
		unix.NlMsghdr
		Family, Protocol uint8
		_                [6]byte
		ID               socketID
	}
	socketReply struct {
		unix.NlMsghdr
		_     [4]byte
		_     socketID
		_     [4]uint32
		Inode uint32
	}
)

// socketInode looks up one IPv4 TCP socket. Reading /proc/net/tcp instead is so slow on
// a busy machine that members give up and dial again, which makes it slower still.
func socketInode(local, remote *net.TCPAddr) (uint32, error) {
	const byFamily, anyCookie = 20, -1
	request := socketRequest{Family: unix.AF_INET, Protocol: unix.IPPROTO_TCP, ID: socketID{Cookie: anyCookie}}
	request.NlMsghdr = unix.NlMsghdr{Len: uint32(binary.Size(request)), Type: byFamily, Flags: unix.NLM_F_REQUEST}
	binary.BigEndian.PutUint16(request.ID.LocalPort[:], uint16(local.Port))
	binary.BigEndian.PutUint16(request.ID.RemotePort[:], uint16(remote.Port))
	copy(request.ID.LocalIP[:], local.IP.To4())
	copy(request.ID.RemoteIP[:], remote.IP.To4())

	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return 0, err
	}
	kernel := os.NewFile(uintptr(fd), "sock_diag")
	defer kernel.Close()
	if err := binary.Write(kernel, binary.NativeEndian, request); err != nil {
		return 0, err
	}
	var reply socketReply // an error is longer than this too: it quotes the request
	if err = binary.Read(kernel, binary.NativeEndian, &reply); err == nil && reply.Type != byFamily {
		err = fmt.Errorf("the kernel reports no socket from %v to %v", local, remote)
	}
	return reply.Inode, err
}
