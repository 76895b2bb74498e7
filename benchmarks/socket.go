package benchmarks

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

var errHungUp = lostError{errors.New("the server closed the connection")}

// socket is a TCP connection below an optional TLS layer. It blocks during the
// handshakes. After detach it never blocks, and a worker's epoll drives it.
type socket struct {
	net.Conn          // nil after detach
	stream   net.Conn // carries the plaintext: the socket itself, or TLS over it
	fd       int
	readable bool   // epoll reported input that has not been read yet
	unsent   []byte // what the kernel did not take
}

// Endpoint is a server. Behind a name for several, only ip tells which.
type Endpoint struct {
	addr string // as it was given, for TLS
	ip   string // with the port; empty for any address of the name
}

// String is the address to dial.
func (e Endpoint) String() string { return cmp.Or(e.ip, e.addr) }

func (c *Config) dial(ctx context.Context, at Endpoint) (*socket, error) {
	nc, err := (&net.Dialer{Timeout: openTimeout}).DialContext(ctx, "tcp", at.String())
	if err != nil {
		return nil, err
	}
	s := &socket{Conn: nc, fd: -1}
	s.stream = s
	if c.TLS != nil {
		config := c.TLS.Clone()
		config.ServerName, _, _ = net.SplitHostPort(at.addr)
		config.DynamicRecordSizingDisabled = true // each record is a system call
		if c.Target == "etcd" {
			config.NextProtos = []string{"h2"}
		}
		s.stream = tls.Client(s, config)
	}
	return s, nc.SetDeadline(time.Now().Add(openTimeout))
}

// detach takes the descriptor from package net, whose own epoll would only cost time.
func (s *socket) detach() error {
	raw, err := s.Conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		return err
	}
	var dupErr error
	err = raw.Control(func(fd uintptr) { s.fd, dupErr = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0) })
	err = errors.Join(err, dupErr, s.Conn.Close())
	s.Conn = nil
	return err
}

// Read makes one system call for each epoll event, and then returns EAGAIN. Package
// tls resumes after that error, because it is a temporary one.
func (s *socket) Read(b []byte) (int, error) {
	if s.Conn != nil {
		return s.Conn.Read(b)
	}
	if !s.readable {
		return 0, syscall.EAGAIN
	}
	s.readable = false
	n, err := syscall.Read(s.fd, b)
	if n == 0 && err == nil {
		err = io.EOF
	}
	return max(n, 0), err
}

// Write keeps what the kernel does not take, and sends it first the next time.
func (s *socket) Write(b []byte) (int, error) {
	if s.Conn != nil {
		return s.Conn.Write(b)
	}
	all := b
	if len(s.unsent) > 0 {
		all = append(s.unsent, b...)
	}
	n, err := syscall.Write(s.fd, all)
	if err != nil && err != syscall.EAGAIN {
		return 0, lostError{fmt.Errorf("write: %w", err)}
	}
	s.unsent = append(s.unsent[:0], all[max(n, 0):]...)
	return len(b), nil
}

// Close may be called more than once.
func (s *socket) Close() (err error) {
	if s.Conn != nil {
		return s.Conn.Close()
	}
	if s.fd >= 0 {
		err, s.fd = syscall.Close(s.fd), -1
	}
	return err
}
