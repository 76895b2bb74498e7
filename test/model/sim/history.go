package sim

import (
	"cmp"
	"fmt"

	"ticketing/lock"
	"ticketing/test/kit/rawclient"
	"ticketing/test/model/history"
)

// op is one request of a client and what became of it.
type op struct {
	history.Op
	id      uint64 // in wire 3
	task    *task  // that waits for the answer; nil: it has given up
	settled bool   // answered
	number  int    // from 1; 0 for a disconnect or a forced release
	session *session
	hold    *heldLock // what the client made of a grant

	call      *call // of a try or a withdrawal
	badRepeat bool  // see task.badRepeat

	// These say how the task goes on after a request of task.askForJob.
	answered   func(*op)
	unanswered func()

	// Known only while tracing.
	logSays   string // the model's last decision
	queued    bool   // in the log and not yet decided
	answers   string // all that the node has sent
	lastReply *rawclient.Reply
	replied   bool // the node has sent an outcome
}

func (o *op) wait() Time  { return Time(o.Wait)*second + Time(o.WaitMillis)*millisecond }
func (o *op) lease() Time { return Time(o.Lease)*second + Time(o.LeaseMillis)*millisecond }

// echo is the number by which the log and the answer name an acquire.
func (o *op) echo() uint64 { return cmp.Or(o.id, o.Owner) }

// heldLock is a grant as its client sees it.
type heldLock struct {
	op    *op
	keys  []string
	token uint64
	until Time          // in real time
	ended bool          // a release was sent
	later *laterRelease // the only release that was sent, if that has a delay
	done  bool          // it stands for the delay of a release, which outlasts the connection
	// holder is zero unless the lock has a holder ID. It then outlasts the connection, and also its token.
	holder lock.HolderID
}

func (l *heldLock) hasHolderID() bool { return l.holder != lock.HolderID{} }

// limit is the most holders that l tolerates, as far as its client knows. A renewal by ID does not tell.
func (l *heldLock) limit() int {
	if l.op.ByID() {
		return history.Shared
	}
	return l.op.Limit
}

// valid reports whether the client may rely on l.
func (l *heldLock) valid(sim *Simulation) bool {
	if l.hasHolderID() {
		return sim.now < l.until && !sim.checks.holders.mayBeReleased(l)
	}
	return !l.ended && sim.now < l.until && (l.done || !l.op.session.mayHaveReleased)
}

// keyring is the keys in use. Each is replaced after a number of requests, so that keys come
// and go, and the history of each stays short enough to search.
type keyring struct {
	life int
	keys []ringKey
}

type ringKey struct {
	name string
	uses int
	gen  int
}

func newKeyring(n, life int) keyring {
	k := keyring{life: life, keys: make([]ringKey, n)}
	for i := range k.keys {
		k.keys[i].name = fmt.Sprintf("key-%d", i)
	}
	return k
}

// use returns the key at index i for one more request.
func (k *keyring) use(i int) string {
	r := &k.keys[i]
	if r.uses == k.life {
		r.uses = 0
		r.gen++
		r.name = fmt.Sprintf("key-%d.%d", i, r.gen)
	}
	r.uses++
	return r.name
}
