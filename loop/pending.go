package loop

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ticketing/consensus"
	"ticketing/loop/internal/admission"
)

// pendingList bounds the pending connections: those that a full server has accepted beyond Config.MaxConns,
// and has neither let in nor closed yet. Any goroutine may use it.
//
// A full list does not always push out its oldest connection. If many clients dialled at once, each
// would be pushed out just before the end of its handshake, and nobody would get in.
type pendingList struct {
	mu    sync.Mutex
	conns []*pendingConn // oldest first
}

type pendingConn struct {
	host     string
	since    consensus.MonotonicTime
	rejected atomic.Bool // it only waits to be told that it cannot get in
	close    func()      // called under the list's mutex, so it must not block; see setClose
}

// add adds a connection. If the list is full, it closes another one, or returns nil if all others may stay.
func (l *pendingList) add(host string, now consensus.MonotonicTime, rejected bool, close func()) *pendingConn {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := &pendingConn{host: host, since: now, close: close}
	p.rejected.Store(rejected)
	if len(l.conns) == pendingMax {
		i := l.toPushOut(p)
		if i < 0 {
			return nil
		}
		l.conns[i].close()
		l.conns = slices.Delete(l.conns, i, i+1)
	}
	l.conns = append(l.conns, p)
	return p
}

// toPushOut returns the index of the connection that must make way for a newcomer, or -1. The first choice is a rejected
// connection, and the second one that has been pending for pendingStay. The third, unless the newcomer is rejected itself,
// is from the host with the most pending connections, if that is above its fair share. Each time the oldest goes.
func (l *pendingList) toPushOut(newcomer *pendingConn) int {
	if i := slices.IndexFunc(l.conns, func(p *pendingConn) bool { return p.rejected.Load() }); i >= 0 {
		return i
	}
	if time.Duration(newcomer.since-l.conns[0].since) >= pendingStay {
		return 0
	}
	counts, most := make(map[string]int, pendingMax), 0
	for _, p := range l.conns {
		counts[p.host]++
		most = max(most, counts[p.host])
	}
	if newcomer.rejected.Load() || most <= admission.FairShare(counts[newcomer.host]) {
		return -1
	}
	return slices.IndexFunc(l.conns, func(p *pendingConn) bool { return counts[p.host] == most })
}

// setClose says how p is closed from now on, and reports whether it is still in the list. While a connection is on its way
// to an event loop, p.close does nothing. The loop then learns from setClose whether it has been pushed out.
func (l *pendingList) setClose(p *pendingConn, close func()) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	p.close = close
	return slices.Contains(l.conns, p)
}

// remove forgets p, which may have been pushed out already.
func (l *pendingList) remove(p *pendingConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns = slices.DeleteFunc(l.conns, func(other *pendingConn) bool { return other == p })
}
