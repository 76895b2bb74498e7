package proxy

import (
	"errors"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// DropDials makes dials to a front hang without a TCP connection, as they do in a cut network. A Rule cannot do that,
// because it is asked once the kernel has accepted the connection, and the client then sees a server that is slow to greet.
func (p *Proxy) DropDials(front int) error {
	dropAll := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	return p.setOption(front, func(fd int) error {
		return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &dropAll)
	})
}

// AcceptDials ends DropDials.
func (p *Proxy) AcceptDials(front int) error {
	return p.setOption(front, func(fd int) error { return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0) })
}

func (p *Proxy) setOption(front int, set func(fd int) error) error {
	socket, err := p.listeners[front].(*net.TCPListener).SyscallConn()
	if err != nil {
		return err
	}
	var refusal error
	err = socket.Control(func(fd uintptr) { refusal = set(int(fd)) })
	return errors.Join(err, os.NewSyscallError("setsockopt", refusal))
}
