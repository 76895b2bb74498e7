package clientsim

import (
	"fmt"
	"time"
)

// Property is a promise to users.
type Property string

const (
	oneHolder     Property = "one-holder"       // two users never hold a key at once, and tokens only rise
	stopsInTime   Property = "stops-in-time"    // work that needs the default time to stop is over before its grant is
	lockIsKept    Property = "lock-is-kept"     // no lock is lost, and no work told to stop, while a way is open
	keyIsKept     Property = "key-is-kept"      // work that never listens keeps its key while a way is open, even after its deadline
	nothingStays  Property = "nothing-stays"    // no key is taken for nobody
	goneGetsNoKey Property = "gone-gets-no-key" // no key is granted to a call whose disconnect has been applied
	inOrder       Property = "in-order"         // no waiter is passed by one that reached the leader later
	noLongPause   Property = "no-long-pause"    // no caller pauses for long, or fails, while a way is open and its keys are free

	watcherSeesTruth Property = "watcher-sees-truth" // a watcher is told only holders that its key has had
	watcherMovesOn   Property = "watcher-moves-on"   // it never goes back to an earlier one
	watcherKeepsUp   Property = "watcher-keeps-up"   // it arrives at the present one while a way is open
	watcherIsWarned  Property = "watcher-is-warned"  // otherwise it is told that contact is lost
)

// Excuse is a fault of the run that releases a client from a property. It never is a symptom, and the manual states each.
// Nothing excuses two holders.
type Excuse string

const (
	noExcuse Excuse = ""
	// noWay: a client without a way can neither renew, nor come back for its position.
	noWay Excuse = "no-way"
	// faultsInARow: some way was open all the time, but the ways changed again before the client could have found it.
	faultsInARow Excuse = "faults-in-a-row"
	// staleTry: the network kept back a try of an acquire until the client had given up its connection.
	staleTry Excuse = "stale-try"
	// killedHolder: the process was killed, and the key was granted before the leader could know.
	killedHolder Excuse = "killed-holder"
	// turnBeforeReturn: a waiter's turn came before it could have returned from a change of leader or a break.
	turnBeforeReturn Excuse = "turn-before-return"
	// unheardGrant: a grant's lease ended before its waiter could have found a way around a fault.
	unheardGrant Excuse = "unheard-grant"
)

// Finding is something that a user has suffered. It is a violation unless it has an excuse.
type Finding struct {
	Property Property
	Excuse   Excuse
	What     string

	at     time.Duration
	climax time.Duration // where its story may end
	victim *call
}

// Kind is the same for findings that are alike.
func (f Finding) Kind() string {
	if f.Excuse == noExcuse {
		return string(f.Property)
	}
	return fmt.Sprintf("%s/%s", f.Property, f.Excuse)
}

func (j *judge) violate(p Property, victim *call, format string, args ...any) {
	j.find(p, noExcuse, victim, format, args...)
}

func (j *judge) find(p Property, excuse Excuse, victim *call, format string, args ...any) {
	j.findings = append(j.findings, Finding{p, excuse, fmt.Sprintf(format, args...), j.w.now(), j.w.now(), victim})
}

// excuseByWays returns an excuse unless the client's ways have been open and steady for so long.
func (j *judge) excuseByWays(client machine, needed time.Duration) Excuse {
	switch ways, since := j.waysOf(client), j.w.now()-needed; {
	case ways.noneUntil > since:
		return noWay
	case ways.steadySince() > since:
		return faultsInARow
	}
	return noExcuse
}
