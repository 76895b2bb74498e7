//go:build !linux || portable

package handshakes

import "golang.org/x/sys/unix"

// streamHasEnded reports whether the other side has closed a socket. It misses an end behind
// bytes that have not been read, and the server then computes a handshake that nobody wants.
func streamHasEnded(fd int) bool {
	n, _, err := unix.Recvfrom(fd, make([]byte, 1), unix.MSG_PEEK|unix.MSG_DONTWAIT)
	return err == nil && n == 0 || err == unix.ECONNRESET
}
