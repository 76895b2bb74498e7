package vanish

import (
	"errors"
	"net"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

const (
	// patience is far longer than any of our timeouts in the kernel.
	patience = 2 * time.Minute

	flagsOffset = 13 // in the TCP header, at which a socket's filter starts to read
	resetFlag   = 0x04
)

// onlyResets is a socket filter that drops all other packets, before the kernel can acknowledge them.
var onlyResets = []unix.SockFilter{
	{Code: unix.BPF_LD | unix.BPF_B | unix.BPF_ABS, K: flagsOffset},
	{Code: unix.BPF_JMP | unix.BPF_JSET | unix.BPF_K, K: resetFlag, Jt: 0, Jf: 1},
	{Code: unix.BPF_RET | unix.BPF_K, K: ^uint32(0)}, // keep the whole packet
	{Code: unix.BPF_RET | unix.BPF_K, K: 0},          // drop it
}

// Deafen drops every packet that arrives for conn from now on, except for a reset. conn can still send.
func Deafen(t *testing.T, conn net.Conn) {
	t.Helper()
	tcp := conn.(*net.TCPConn)
	require.NoError(t, tcp.SetKeepAlive(false)) // the answers to its own probes would be counted
	raw := require.Value(tcp.SyscallConn())
	err := control(raw, func(fd int) error {
		filter := unix.SockFprog{Len: uint16(len(onlyResets)), Filter: &onlyResets[0]}
		return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &filter)
	})
	if errors.Is(err, unix.EPERM) {
		need.Capability(t, "CAP_NET_ADMIN, without which this kernel attaches no filter to a TCP socket")
	}
	require.NoError(t, err)
}

// Hear undoes Deafen.
func Hear(t *testing.T, conn net.Conn) {
	t.Helper()
	require.NoError(t, control(require.Value(conn.(*net.TCPConn).SyscallConn()), func(fd int) error {
		return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0)
	}))
}

// WantPatientPeer deafens conn, which must be idle, and waits until the other end resets the connection. The test
// fails if that never happens, or if one lost packet was enough for it.
func WantPatientPeer(t *testing.T, conn net.Conn) {
	t.Helper()
	Deafen(t, conn)
	require.NoError(t, conn.SetReadDeadline(time.Now().Add(patience)))
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Fatalf("the other end has not noticed that this one has vanished: %v", err)
	}
	if lost := DroppedPackets(t, conn); lost < 2 {
		t.Errorf("the other end has ended the connection after %d lost packet", lost)
	}
}

// DroppedPackets returns how many packets the deafened conn has dropped.
func DroppedPackets(t *testing.T, conn net.Conn) uint32 {
	raw := require.Value(conn.(*net.TCPConn).SyscallConn())
	var info [unix.SK_MEMINFO_VARS]uint32
	size := uint32(unsafe.Sizeof(info))
	err := control(raw, func(fd int) error {
		// Package unix has no function for this option.
		_, _, errno := unix.Syscall6(unix.SYS_GETSOCKOPT, uintptr(fd), unix.SOL_SOCKET, unix.SO_MEMINFO,
			uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&size)), 0)
		if errno != 0 {
			return errno
		}
		return nil
	})
	require.NoError(t, err)
	return info[unix.SK_MEMINFO_DROPS]
}

func control(raw syscall.RawConn, call func(fd int) error) error {
	var callErr error
	if err := raw.Control(func(fd uintptr) { callErr = call(int(fd)) }); err != nil {
		return err
	}
	return callErr
}
