package admin

import (
	"net/http"
	"sync"

	"ticketing/internal/api"
)

// watchers bounds the streams of /locks/watch. It is safe for concurrent use.
type watchers struct {
	max   int
	spare Descriptors // may be nil

	mu                  sync.Mutex
	ordinary, inReserve int
}

// admit finds room for a stream, which must call leave at its end. If mayUseReserve, it can
// get in although there is no room for others.
func (w *watchers) admit(mayUseReserve bool) (leave func(), ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.ordinary < w.max && (w.ordinary < WatchersDefault || w.spare != nil && w.spare.BorrowDescriptor()):
		w.ordinary++
		return w.leave, true
	case mayUseReserve && w.inReserve < watchersReserve:
		w.inReserve++
		return w.leaveReserve, true
	}
	return nil, false
}

func (w *watchers) leave() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ordinary--; w.ordinary >= WatchersDefault {
		w.spare.ReturnDescriptor()
	}
}

func (w *watchers) leaveReserve() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.inReserve--
}

// mayUseReserve reports whether r is an operator's own watch. Without a rights file, programs
// have the same secret as operators, so only the request itself can tell.
func (h *handler) mayUseReserve(r *http.Request) bool {
	return callerOf(r).session == nil && (h.auth.clients != nil || r.Header.Get(api.ReserveHeader) != "")
}
