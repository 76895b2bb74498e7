package socket

import (
	"net"
	"slices"
	"sync"
)

// Lobby bounds the connections that have not been admitted. A newcomer pushes out the
// oldest, so silent ones can't keep others away. Any goroutine may use it.
type Lobby struct {
	Max int

	mu    sync.Mutex
	conns []net.Conn // oldest first
}

// Enter adds nc, and closes the oldest connection if the lobby was full.
func (l *Lobby) Enter(nc net.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.conns) >= l.Max {
		_ = l.conns[0].Close()
		l.conns = slices.Delete(l.conns, 0, 1)
	}
	l.conns = append(l.conns, nc)
}

// Leave forgets nc.
func (l *Lobby) Leave(nc net.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns = slices.DeleteFunc(l.conns, func(c net.Conn) bool { return c == nc })
}
