//go:build !linux || portable

package socket

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// Send writes as much of b as the socket, which must not block, takes at once.
func Send(fd int, b []byte) (int, error) {
	n, err := unix.Write(fd, b)
	return max(n, 0), err
}

// DeliveryOf reports that the state of a connection is not known, because only Linux tells it.
func DeliveryOf(int) (Delivery, bool) { return Delivery{}, false }

// tcpOptions returns those socket options at the level of TCP that macOS shares with Linux. Without
// the others, the kernel takes its default time to notice that the other machine has vanished.
func (o *Options) tcpOptions() map[int]int {
	return map[int]int{unix.TCP_KEEPINTVL: int(probeInterval.Seconds()), unix.TCP_KEEPCNT: o.probes()}
}

// resendSoon does nothing, because only Linux has the options for Options.Resend.
func resendSoon(int, time.Duration) {}

// CongestionOf reports no congestion control, because only Linux tells it.
func CongestionOf(net.Conn) (algorithm string, roundTrip time.Duration) { return "", 0 }

// SetCongestion does nothing, because only Linux lets a socket choose.
func SetCongestion(net.Conn, string) {}
