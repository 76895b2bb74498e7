package client

import "iter"

// callTable holds a connection's unanswered calls, by what their answers will echo. It is a hash
// table whose chains run through the calls themselves, because a map would take four lookups for
// each request. Calls with the same echo stay in the order in which they were added.
type callTable struct {
	chains []*call // their number is 0 or a power of two
	size   int
}

// chain returns the link to the first call that may have this echo. The table is not empty.
func (t *callTable) chain(echo replyKey) **call {
	const goldenRatio = 0x9e3779b97f4a7c15 // spreads tokens and the numbers of calls, which count up
	return &t.chains[int(echo.id*goldenRatio>>33)&(len(t.chains)-1)]
}

func (t *callTable) add(cl *call) {
	if t.size == len(t.chains) {
		old := *t
		*t = callTable{chains: make([]*call, max(4*old.size, 16))}
		for earlier := range old.all() {
			t.add(earlier)
		}
	}
	link := t.chain(cl.echo)
	for *link != nil {
		link = &(*link).next
	}
	*link, cl.next = cl, nil
	t.size++
}

// take removes the oldest call that f is for. It returns nil if there is none, or if f is no
// possible answer to it.
func (t *callTable) take(f *serverFrame) *call {
	if t.size == 0 {
		return nil
	}
	for link := t.chain(f.to); *link != nil; link = &(*link).next {
		cl := *link
		if cl.echo != f.to || f.key != nil && cl.request.keys[0] != string(f.key) {
			continue
		}
		if !f.answers(&cl.request) {
			return nil
		}
		*link = cl.next
		t.size--
		return cl
	}
	return nil
}

// replace puts cl in the place of old, which is in the table and has the same echo.
func (t *callTable) replace(old, cl *call) {
	link := t.chain(old.echo)
	for *link != old {
		link = &(*link).next
	}
	*link, cl.next = cl, old.next
}

// oldestIsProbe reports whether a server takes the call that was sent first for a probe.
func (t *callTable) oldestIsProbe() bool {
	var oldest *call
	for cl := range t.all() {
		if oldest == nil || cl.number < oldest.number {
			oldest = cl
		}
	}
	return oldest != nil && oldest.request.isProbeToServer()
}

// all yields each call once. The caller may complete it, or add it to another table.
func (t *callTable) all() iter.Seq[*call] {
	return func(yield func(*call) bool) {
		for _, cl := range t.chains {
			for cl != nil {
				next := cl.next
				if !yield(cl) {
					return
				}
				cl = next
			}
		}
	}
}
