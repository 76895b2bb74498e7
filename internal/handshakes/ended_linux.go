//go:build !portable

package handshakes

import "golang.org/x/sys/unix"

// streamHasEnded reports whether the other side has closed a socket. Unlike a read, it sees the
// end of the stream behind an alert that has not been read.
func streamHasEnded(fd int) bool {
	n, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}, 0)
	return n > 0
}
