package loop

import (
	"slices"
	"sync"
	"time"

	"ticketing/consensus"
)

// lobby bounds the connections that a full server has accepted beyond Config.MaxConns. They use
// reserved descriptors. Any goroutine may use it.
//
// Unlike a socket.Lobby, it does not always push out the oldest. In a storm that would end each
// handshake just before it is finished, and nobody would get in.
type lobby struct {
	clock func() consensus.MonotonicTime

	mu     sync.Mutex
	guests []*guest // oldest first
}

// guest is a connection in the lobby. The lobby's mutex guards it.
type guest struct {
	host    string
	since   consensus.MonotonicTime
	hopeful bool   // it may get in; otherwise it only waits to be told why not
	close   func() // must not block; nil while the connection is on its way to a loop
}

// enter adds a guest, and pushes out another if the lobby is full. It returns nil if all have a better
// right to stay.
func (l *lobby) enter(host string, hopeful bool, close func()) *guest {
	l.mu.Lock()
	defer l.mu.Unlock()
	g := &guest{host, l.clock(), hopeful, close}
	if len(l.guests) == lobbyMax {
		i := l.weakest(g)
		if i < 0 {
			return nil
		}
		if close := l.guests[i].close; close != nil {
			close()
		}
		l.guests = slices.Delete(l.guests, i, i+1)
	}
	l.guests = append(l.guests, g)
	return g
}

// weakest returns the index of the guest that must make way for a new one, or -1. That is the oldest
// that cannot get in, has had its time, or comes from a host that outweighs the new one's.
func (l *lobby) weakest(newcomer *guest) int {
	if i := slices.IndexFunc(l.guests, func(g *guest) bool { return !g.hopeful }); i >= 0 {
		return i
	}
	if time.Duration(newcomer.since-l.guests[0].since) >= lobbyStay {
		return 0
	}
	if !newcomer.hopeful {
		return -1
	}
	counts, most := make(map[string]int, lobbyMax), 0
	for _, g := range l.guests {
		counts[g.host]++
		most = max(most, counts[g.host])
	}
	if most <= evenShare(counts[newcomer.host]) {
		return -1
	}
	return slices.IndexFunc(l.guests, func(g *guest) bool { return counts[g.host] == most })
}

// follow says how g is closed from now on, and reports whether it is still in the lobby.
func (l *lobby) follow(g *guest, close func()) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	g.close = close
	return slices.Contains(l.guests, g)
}

// giveUp records that g cannot get in.
func (l *lobby) giveUp(g *guest) {
	l.mu.Lock()
	defer l.mu.Unlock()
	g.hopeful = false
}

// leave forgets g, which may have been pushed out.
func (l *lobby) leave(g *guest) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.guests = slices.DeleteFunc(l.guests, func(other *guest) bool { return other == g })
}
