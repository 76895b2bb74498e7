//go:build !portable

package socket

import (
	"net"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Send writes as much of b as the socket takes at once. Unlike write, sendto skips the
// kernel's file layer. It cannot block, so Go's scheduler is not notified, which would
// wake another thread during a slow call.
func Send(fd int, b []byte) (int, error) {
	n, _, errno := syscall.RawSyscall6(unix.SYS_SENDTO, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)),
		unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}

// DeliveryOf returns the state of a TCP connection, and whether that is known.
func DeliveryOf(fd int) (Delivery, bool) {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return Delivery{}, false
	}
	return Delivery{
		SinceHeard:   time.Duration(min(info.Last_data_recv, info.Last_ack_recv)) * time.Millisecond,
		SinceSent:    time.Duration(info.Last_data_sent) * time.Millisecond,
		Acknowledged: info.Bytes_acked,
		Repeated:     info.Total_retrans,
		Outstanding:  info.Unacked > 0 || info.Notsent_bytes > 0, // what our own firewall drops counts as not sent
		Unsent:       info.Notsent_bytes > 0,
		Window:       info.Snd_wnd,
	}, true
}

// tcpOptions returns the values of the socket options at the level of TCP.
func (o *Options) tcpOptions() map[int]int {
	values := map[int]int{
		unix.TCP_KEEPIDLE:     int(o.Idle.Seconds()),
		unix.TCP_KEEPINTVL:    int(probeInterval.Seconds()),
		unix.TCP_KEEPCNT:      o.probes(),
		unix.TCP_USER_TIMEOUT: int(o.User.Milliseconds()),
	}
	if o.SegmentBytes > 0 {
		values[unix.TCP_MAXSEG] = o.SegmentBytes
	}
	return values
}

// Linux has these options since 6.15, and package unix does not name them.
const (
	tcpRTOMaxMillis = 44 // TCP_RTO_MAX_MS
	tcpRTOMinMicros = 45 // TCP_RTO_MIN_US
)

// resendMax is the lowest ceiling that the kernel accepts for its wait before it repeats a packet.
const resendMax = time.Second

// resendSoon applies Options.Resend. It ignores errors, because the connection works without any of the options.
func resendSoon(fd int, least time.Duration) {
	// This keeps the first waits from doubling, but only with fewer than four packets in flight, and after the first slow start.
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_THIN_LINEAR_TIMEOUTS, 1)
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, tcpRTOMaxMillis, int(resendMax.Milliseconds()))
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, tcpRTOMinMicros, int(least.Microseconds()))
}

// CongestionOf returns the congestion control of nc, or "" if it is closed, and its shortest recent round trip.
func CongestionOf(nc net.Conn) (algorithm string, roundTrip time.Duration) {
	withDescriptor(nc, func(fd int) {
		if info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			algorithm, _ = unix.GetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION)
			roundTrip = time.Duration(info.Min_rtt) * time.Microsecond
		}
	})
	return algorithm, roundTrip
}

// SetCongestion changes the congestion control of nc. It ignores a refusal, as from a route with "congctl lock",
// because the connection works with any algorithm.
func SetCongestion(nc net.Conn, algorithm string) {
	withDescriptor(nc, func(fd int) { _ = unix.SetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION, algorithm) })
}

// withDescriptor calls f unless nc is closed.
func withDescriptor(nc net.Conn, f func(fd int)) {
	if raw, err := tcpOf(nc).SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { f(int(fd)) })
	}
}
