//go:build !linux

package client

import (
	"net"
	"syscall"
)

func setUserTimeout(_, _ string, _ syscall.RawConn) error { return nil }

func hasUnread(net.Conn) bool { return false }

// directWriter exists only on Linux. Here the writer's goroutine does all writes.
type directWriter struct{}

func newDirectWriter(net.Conn) *directWriter { return nil }

func (*directWriter) write([]byte) int { return 0 }
