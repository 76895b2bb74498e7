package client

import (
	"net"
	"syscall"
	"unsafe"

	"ticketing/internal/netconn"
)

// tcpUserTimeout is TCP_USER_TIMEOUT, which package syscall lacks.
const tcpUserTimeout = 18

// setUserTimeout makes the kernel give up a connection whose peer vanished.
// Without it sent bytes are repeated for a quarter of an hour.
func setUserTimeout(_, _ string, c syscall.RawConn) error {
	var err error
	control := c.Control(func(fd uintptr) {
		err = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpUserTimeout, int(userTimeout.Milliseconds()))
	})
	if control != nil {
		return control
	}
	return err
}

// hasUnread reports whether bytes wait in the socket beneath nc. In a process that is short of processor time, Go runs
// timers long before the goroutines that wait for sockets, so an answer can seem late although it has arrived.
func hasUnread(nc net.Conn) bool {
	socket, ok := netconn.Find[syscall.Conn](nc)
	if !ok {
		return false
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return false
	}
	var unread int32 // stays 0 after an error
	_ = raw.Control(func(fd uintptr) {
		_, _, _ = syscall.Syscall(syscall.SYS_IOCTL, fd, syscall.TIOCINQ, uintptr(unsafe.Pointer(&unread)))
	})
	return unread > 0
}

// directWriter writes to a socket without ever blocking. One goroutine at a time may use it.
type directWriter struct {
	raw syscall.RawConn
	// attempt writes buf and sets written. It is made once, because a closure would be allocated
	// for each write.
	attempt func(fd uintptr) bool
	buf     []byte
	written int
}

// newDirectWriter returns nil unless nc is a plain TCP connection.
func newDirectWriter(nc net.Conn) *directWriter {
	tcp, ok := nc.(*net.TCPConn)
	if !ok {
		return nil
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return nil
	}
	w := &directWriter{raw: raw}
	w.attempt = func(fd uintptr) bool {
		w.written, _ = syscall.Write(int(fd), w.buf)
		return true
	}
	return w
}

// write returns how much of b the socket has taken. An ordinary write of the rest reports any error.
func (w *directWriter) write(b []byte) int {
	w.buf, w.written = b, 0
	_ = w.raw.Write(w.attempt)
	return max(w.written, 0)
}
