// Package socket has what connections to clients and to other members share: listening,
// options of the kernel, writing without blocking, and TLS.
package socket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"ticketing/internal/netconn"
)

const (
	// acceptPause is how long Accept waits after an error, such as running out of descriptors.
	acceptPause = 50 * time.Millisecond

	// closePause is far longer than the kernel takes to handle one packet.
	closePause = 2 * time.Millisecond

	// probeInterval is how soon the kernel repeats an unanswered probe. It cannot be shorter.
	probeInterval = time.Second
)

// Options say how long the kernel waits for a sign of life, and how it sends packets. User and Idle are whole seconds.
type Options struct {
	// User is how long sent bytes may stay unacknowledged, and how long an idle connection may stay
	// silent (TCP_USER_TIMEOUT).
	User time.Duration
	// Idle is the silence after which the kernel begins to probe. Linux ends the connection as soon as User has
	// passed with a probe unanswered, whatever count of probes it was given. So Idle must leave room for at least
	// two probes before that, or one lost packet would end a healthy connection.
	Idle time.Duration
	// Resend replaces the 200 ms that the kernel waits at least before it repeats a packet, and keeps that wait from
	// growing to seconds. With 0, or on a kernel that lacks the options, the kernel's own times apply.
	Resend time.Duration
	// SegmentBytes bounds the payload of a packet (TCP_MAXSEG). It must be set before the connection is made, and then
	// binds the other end too. With 0, or on another system than Linux, the kernel goes by the interface's MTU.
	SegmentBytes int
}

// probes returns how many probes go unanswered before an idle connection ends.
func (o *Options) probes() int { return int((o.User - o.Idle) / probeInterval) }

// Delivery is what the kernel knows about the other machine of a connection, and about what was written to it.
type Delivery struct {
	SinceHeard   time.Duration // since the other machine last sent data or an acknowledgement
	SinceSent    time.Duration // since this machine last sent data, or repeated it
	Acknowledged uint64        // bytes, in all
	Repeated     uint32        // packets, in all
	Outstanding  bool          // some written bytes are not acknowledged yet
	Unsent       bool          // some written bytes still wait for their first packet
	Window       uint32        // for how many bytes the other machine has room; always 0 before Linux 5.4
}

// Listen opens a port whose connections inherit the options.
func Listen(address string, o *Options) (net.Listener, error) {
	lc := net.ListenConfig{KeepAlive: -1, Control: o.Set} // -1: as inherited
	lc.SetMultipathTCP(false)
	ln, err := lc.Listen(context.Background(), "tcp", address)
	if err != nil {
		return nil, err
	}
	return listener{ln.(*net.TCPListener)}, nil
}

type listener struct{ *net.TCPListener }

// Close stops listening a moment before it gives up the port. If the port goes while Linux completes a TCP handshake,
// it drops that connection without a reset. A third-party client would then wait for our greeting for ever, and
// never connect to this server again.
func (l listener) Close() error {
	duplicate, err := l.File()
	if err != nil { // it is closed already, or no descriptor is left
		return l.TCPListener.Close()
	}
	defer duplicate.Close()
	err = l.TCPListener.Close()
	if unix.Shutdown(int(duplicate.Fd()), unix.SHUT_RD) == nil { // macOS refuses this
		time.Sleep(closePause)
	}
	return err
}

// Set is the Control of net.ListenConfig and net.Dialer.
func (o *Options) Set(_, _ string, raw syscall.RawConn) error {
	var err error
	closed := raw.Control(func(fd uintptr) { err = o.SetOn(int(fd)) })
	return cmp.Or(closed, err)
}

// SetOnConn is Set for a connection, which may have layers such as TLS on top of its socket.
func (o *Options) SetOnConn(nc net.Conn) error {
	raw, err := tcpOf(nc).SyscallConn()
	if err != nil {
		return err
	}
	return o.Set("", "", raw)
}

// SetOn is Set for a descriptor.
func (o *Options) SetOn(fd int) error {
	err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1)
	for option, value := range o.tcpOptions() {
		err = cmp.Or(err, unix.SetsockoptInt(fd, unix.IPPROTO_TCP, option, value))
	}
	if o.Resend > 0 {
		resendSoon(fd, o.Resend)
	}
	if err != nil {
		return fmt.Errorf("set socket options: %w", err)
	}
	return nil
}

// tcpOf returns the socket below all layers of nc.
func tcpOf(nc net.Conn) *net.TCPConn {
	tcp, ok := netconn.Find[*net.TCPConn](nc)
	if !ok {
		panic(fmt.Sprintf("BUG: a %T has no TCP socket", nc))
	}
	return tcp
}

// Close closes the socket of nc without the last alert of TLS, which could block.
func Close(nc net.Conn) { _ = tcpOf(nc).Close() }

// Shut closes the sending side of the socket of nc, without the last alert of TLS. A write that is blocked then fails.
func Shut(nc net.Conn) { _ = tcpOf(nc).CloseWrite() }

// Reset is Close that discards what the socket has not sent.
func Reset(nc net.Conn) {
	_ = tcpOf(nc).SetLinger(0) // it fails only if the socket is closed already
	Close(nc)
}

// IsConnected reports false once nc has been reset, even while the bytes from before can still be read.
func IsConnected(nc net.Conn) bool {
	raw, err := tcpOf(nc).SyscallConn()
	if err != nil {
		return false
	}
	closed := raw.Control(func(fd uintptr) { _, err = unix.Getpeername(int(fd)) })
	return closed == nil && err == nil
}

// Accept passes connections to admit until the listener is closed.
func Accept(ln net.Listener, log *slog.Logger, admit func(net.Conn)) {
	failing := false
	for {
		nc, err := ln.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err == nil:
			failing = false
			admit(nc)
			continue
		case !failing: // one line for a run of failures
			log.Error("accept failed; retrying", slog.Any("error", err))
		}
		failing = true
		time.Sleep(acceptPause)
	}
}

// IsClosed reports whether err says no more than that a connection has ended.
func IsClosed(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, net.ErrClosed) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// Alert returns the TLS alert of the other side that has caused err, or nil.
func Alert(err error) error {
	var op *net.OpError
	if errors.As(err, &op) && op.Op == "remote error" {
		return op.Err
	}
	return nil
}
