package portmarks

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"
)

// The directory with the marks may be private, and new at each start: so it is in a container, or with systemd's
// PrivateTmp. But the kernel remembers a port too. The end of a connection that is closed first stays in TIME_WAIT, for
// 60 s on Linux and 30 s on macOS, and that keeps a socket without SO_REUSEADDR from being bound there. The kernel drops
// such ends when it has too many, so this can only add to the files.

// KernelRemembers reports whether one of these ports is in use, or has been lately. The server must not have opened them yet.
func KernelRemembers(ports []netip.AddrPort) bool {
	strict := net.ListenConfig{Control: reuseAddress(0)}
	return slices.ContainsFunc(onLoopback(ports), func(at *net.TCPAddr) bool {
		ln, err := strict.Listen(context.Background(), "tcp", at.String())
		return err != nil || ln.Close() != nil
	})
}

// Traces are connections within this process. Each has one end at a port of the server, and that end is half closed. So it
// goes into TIME_WAIT however the process ends.
type Traces []struct{ own, far *net.TCPConn }

// Trace must be called before the server listens. It passes over a port that fails, as the listener will then fail too.
func Trace(ports []netip.AddrPort) (traces Traces) {
	for _, at := range onLoopback(ports) {
		if own, far := connectFrom(at); far != nil {
			_ = own.CloseWrite()
			traces = append(traces, struct{ own, far *net.TCPConn }{own, far})
		}
	}
	return traces
}

// connectFrom returns nil on any failure. It does not listen at the server's port, where it would catch an early client.
func connectFrom(at *net.TCPAddr) (own, far *net.TCPConn) {
	const patience = time.Second
	ln, err := net.ListenTCP("tcp", &net.TCPAddr{IP: at.IP})
	if err != nil {
		return nil, nil
	}
	defer ln.Close()
	dialer := net.Dialer{LocalAddr: at, Control: reuseAddress(1), Timeout: patience}
	conn, err := dialer.Dial("tcp", ln.Addr().String())
	if err != nil {
		return nil, nil
	}
	_ = ln.SetDeadline(time.Now().Add(patience))
	if far, err = ln.AcceptTCP(); err != nil {
		_ = conn.Close()
		return nil, nil
	}
	return conn.(*net.TCPConn), far
}

// Close leaves the ports in TIME_WAIT.
func (traces Traces) Close() {
	for _, t := range traces {
		_, _ = t.far.Close(), t.own.Close()
	}
}

// Erase makes Close leave nothing behind.
func (traces Traces) Erase() {
	for _, t := range traces {
		_ = t.far.SetLinger(0)
	}
}

// onLoopback returns where the programs of this machine reach these ports by loopback.
func onLoopback(ports []netip.AddrPort) (local []*net.TCPAddr) {
	for _, at := range ports {
		if at.Addr().IsUnspecified() {
			at = netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), at.Port())
		}
		if at.Addr().IsLoopback() {
			local = append(local, net.TCPAddrFromAddrPort(at))
		}
	}
	return local
}

func reuseAddress(on int) func(string, string, syscall.RawConn) error {
	return func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_REUSEADDR, on) })
	}
}
