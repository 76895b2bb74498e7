//go:build !portable

package loop

import (
	"reflect"
	"time"

	"github.com/panjf2000/gnet/v2"
	"golang.org/x/sys/unix"
)

// After each batch of events gnet polls without waiting. If it finds nothing, it yields to Go's
// scheduler before it waits, and that wakes another thread, which finds no work and goes back to
// sleep. With one request at a time this is a quarter of the server's processor time.
//
// So a loop that has nothing left to do waits by itself, until gnet's poll would find an event.

// awaitMax is how long a loop waits for an event by itself. A task that gnet has noticed
// together with a request, such as a new connection, is delayed by that much at most.
const awaitMax = 5 * time.Millisecond

// epoll is the descriptor that a gnet loop polls. It is readable while any of the loop's sockets
// is ready, or a task has been posted.
type epoll int32

// noEpoll leaves the waiting to gnet.
const noEpoll epoll = -1

// epollOf returns noEpoll if gnet, which does not export the descriptor, keeps it elsewhere.
func epollOf(loop gnet.EventLoop) epoll {
	v := reflect.ValueOf(loop)
	for _, field := range []string{"poller", "fd"} {
		if v = reflect.Indirect(v); v.Kind() != reflect.Struct {
			return noEpoll
		}
		v = v.FieldByName(field)
	}
	if !v.CanInt() {
		return noEpoll
	}
	return epoll(v.Int())
}

// await returns when there is an event, or after awaitMax. It may only be called at the end of
// OnTraffic: while gnet runs tasks, posting another one causes no event.
func (e epoll) await() {
	if e != noEpoll {
		events := [...]unix.PollFd{{Fd: int32(e), Events: unix.POLLIN}}
		_, _ = unix.Poll(events[:], int(awaitMax.Milliseconds())) // after an error, gnet does the waiting
	}
}
