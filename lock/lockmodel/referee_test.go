package lockmodel

import (
	"fmt"
	"slices"
)

// A promise is what users rely on, whatever the rules are. A duel misses a mistake that both
// sides share, such as one in the rules. So a referee checks the promises on the model, without
// using its rules, and the duel shows that the table does the same.
type promise string

const (
	exclusion    promise = "exclusion"     // holders keep within their limits, and get as many of their keys as they take
	arrivalOrder promise = "order"         // nobody gets a key for which the waiter of an earlier job stays in the queue
	keptReserved promise = "reservations"  // nor one that such a waiter has named among several, and is detached
	staysEnded   promise = "ended"         // a waiter that was superseded, or released by its holder ID, does not come back
	progress     promise = "progress"      // no waiter is left in front of enough free keys
	noStarvation promise = "starvation"    // see runCrowd
	risingTokens promise = "tokens"        // each Granted has a higher token than all before, and than any floor
	onePerHolder promise = "one-per-id"    // at each key, at most one waiter or live grant has a given holder ID
	keptReceipts promise = "receipts"      // a holder ID has a receipt's keys and place until its time is over
	fullRelease  promise = "release-by-id" // after an O, the holder ID has nothing at its keys but what was found
	noDeadGrants promise = "gone"          // no key is granted to a waiter whose disconnect has been applied
	keptPosition promise = "position"      // a waiter that returns has its exact position, so by "order" it is passed only while it is gone
	newerStays   promise = "newer"         // it takes neither the lock nor the position of a later call with its holder ID
	keptWaiting  promise = "waiting"       // no token is issued before the end that a leader has asked for, unless one has waived it
	keptRenewals promise = "renewals"      // a renewed grant keeps its token and its keys until the time that its client was told
)

// breach is the panic for a broken promise.
type breach struct {
	promise promise
	how     string
}

func (b breach) String() string { return fmt.Sprintf("the promise %q is broken: %s", b.promise, b.how) }

func (p promise) broken(format string, args ...any) { panic(breach{p, fmt.Sprintf(format, args...)}) }

// breachBy returns the first promise that is broken while f runs, or the zero value.
func breachBy(f func()) (b breach) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case breach:
			b = p
		default:
			panic(p)
		}
	}()
	f()
	return breach{}
}

// event is a command, or the work of an entry before its commands.
type event struct {
	model    *Model  // afterwards
	command  Command // zero if there is none
	outcomes []Outcome

	// What there was before.
	waiters []*Waiter
	grants  []Grant
	records []*departedWaiter // only for counting cases
	before  uint64            // the time
	period  period            // only for counting cases, like the next two
	paused  []string
	counter uint64
}

// referee watches a model.
type referee struct {
	event
	reached   tally // see contest
	lastToken uint64
	receipts  []*issued
	arrived   map[uint64]turn   // of each waiter, by arrival number
	endedAt   map[uint64]uint64 // by request number
	connected map[asker]bool
	absent    map[uint64]*absence // by request number
	demands   demands
	renewals  []renewal
}

// issued is a receipt for a holder ID.
type issued struct {
	Outcome
	holder [16]byte
	until  uint64
	void   bool // one of the exceptions applies
}

func newReferee(perEntry int, reached tally) *referee {
	r := &referee{
		event: event{model: New(perEntry)}, reached: reached,
		arrived: map[uint64]turn{}, endedAt: map[uint64]uint64{}, connected: map[asker]bool{}, absent: map[uint64]*absence{},
	}
	r.model.Watch = r.watch
	return r
}

func (r *referee) watch(c *Command, outcomes []Outcome) {
	r.command = Command{}
	if c != nil {
		r.command = *c
	}
	r.outcomes = outcomes
	r.noteDemands()
	r.checkGone()
	r.noteAbsences()
	r.noteArrivals()
	r.voidRetriedReceipts()
	for _, o := range outcomes {
		r.checkDemands(o)
		r.checkGranted(o)
		r.voidReceipts(o)
		r.noteReceipt(o)
	}
	r.checkReturn()
	r.checkExclusion()
	r.checkPositions()
	r.checkProgress()
	r.checkOnePerHolder()
	r.checkRenewals()
	r.checkReceipts()
	r.checkReleaseByID()
	r.checkEnded()
	r.noteEnded()
	if r.reached != nil {
		countJobCases(r.reached, &r.event)
		countStampCases(r.reached, &r.event)
		countAwayCases(r.reached, &r.event)
		countWaitCases(r.reached, &r.event)
	}
	r.waiters = slices.Clone(r.model.waiters)
	r.grants = copies(r.model.grants)
	r.records = slices.Clone(r.model.departed)
	r.before = r.model.now
	r.period, r.paused, r.counter = r.model.period, slices.Clone(r.model.paused), r.model.lastToken
}

// asked returns the S, U or O that a receipt answers.
func (e *event) asked(o Outcome) Command {
	if e.command.Owner == o.Owner && (e.command.Op == JobRequest || e.command.Op != 0 && o.Result != Granted) {
		return e.command
	}
	w := first(e.waiters, func(w *Waiter) bool { return w.Op == JobRequest && w.Owner == o.Owner })
	return Command{Op: JobRequest, Set: w.Keys, Take: w.Take, Holder: w.Holder}
}

func (e *event) holdersOf(key string) []*Grant {
	return filter(e.model.grants, func(g *Grant) bool { return slices.Contains(g.Keys, key) })
}

func (e *event) formerHoldersOf(key string) []Grant {
	return filter(e.grants, func(g Grant) bool { return slices.Contains(g.Keys, key) })
}

func (e *event) stillWaits(w *Waiter) bool { return slices.Contains(e.model.waiters, w) }
func (e *event) live(g Grant) bool         { return e.model.now < g.Deadline && !g.Done }

// continues reports whether a later acquire may take the position or the keys of an earlier one.
func continues(earlier Claim, owner uint64, holder [16]byte) bool {
	return earlier.Owner == owner || holder != noHolder && earlier.Holder == holder
}

func (r *referee) checkGranted(o Outcome) {
	if o.Result != Granted {
		return
	}
	if o.Token <= r.lastToken {
		risingTokens.broken("%s comes after t%d", outcomeText(o), r.lastToken)
	}
	r.lastToken = o.Token
	keys, holder := []string{o.Key}, noHolder
	if g := first(r.model.grants, func(g *Grant) bool { return g.Token == o.Token }); g != nil {
		keys = g.Keys
	}
	if o.Receipt != nil {
		c := r.asked(o)
		keys = o.Receipt.Keys
		holder = c.Holder
		if len(keys) != c.Take || len(common(c.Set, keys)) != c.Take {
			exclusion.broken("%s answers %s", outcomeText(o), commandText(c))
		}
	}
	for _, key := range keys {
		if !r.mayPassQueue(o, holder, key) {
			r.checkOrder(o, holder, key)
		}
	}
}

// mayPassQueue reports whether a grant replaces another, or takes a key over in a standalone server.
func (r *referee) mayPassQueue(o Outcome, holder [16]byte, key string) bool {
	holders := r.formerHoldersOf(key)
	unexpired := filter(holders, func(g Grant) bool { return r.model.now < g.Deadline })
	switch {
	case r.command.Op == 0 || r.command.Owner != o.Owner:
		return false
	case o.Receipt != nil && o.Receipt.Pinned:
		return true
	case len(holders) > 0 && len(unexpired) == 0:
		return r.model.settings.TakeOverExpired
	}
	return slices.ContainsFunc(unexpired, func(g Grant) bool { return continues(g.Claim, o.Owner, holder) && !r.model.Holds(key, g.Token) })
}

func (r *referee) checkOrder(o Outcome, holder [16]byte, key string) {
	for _, w := range r.inTurn(r.waiters) {
		switch {
		case !slices.Contains(w.Keys, key):
		case !r.stillWaits(w) && continues(w.Claim, o.Owner, holder), r.comesBefore(o, w):
			return
		case r.stillWaits(w) && !w.Detached:
			arrivalOrder.broken("%s passes o%d at %s", outcomeText(o), w.Owner, key)
		case r.stillWaits(w) && r.reserves(w):
			keptReserved.broken("%s passes the detached o%d at %s", outcomeText(o), w.Owner, key)
		}
	}
}

// checkPositions checks that a new waiter has the latest arrival number, unless it continues one that has gone.
func (r *referee) checkPositions() {
	for i, w := range r.model.waiters {
		if slices.Contains(r.waiters, w) || i == len(r.model.waiters)-1 {
			continue
		}
		inherited := func(earlier *Waiter) bool {
			return earlier.Arrival == w.Arrival && !r.stillWaits(earlier) && continues(earlier.Claim, w.Owner, w.Holder)
		}
		if first(r.waiters, inherited) == nil {
			arrivalOrder.broken("o%d stands before an earlier waiter", w.Owner)
		}
	}
}

// allows reports whether a limit allows n holders. No test has as many as a reader allows.
func allows(limit uint16, n int) bool { return limit == 0 || n <= int(limit) }

func (r *referee) checkExclusion() {
	for _, g := range r.model.grants {
		for _, key := range g.Keys {
			holders := r.holdersOf(key)
			samePlace := func(other *Grant) bool { return other != g && other.HasPlace() && other.Place == g.Place }
			if !allows(g.Limit, len(holders)) || g.HasPlace() && first(holders, samePlace) != nil {
				exclusion.broken("t%d has limit %d and place %d among the %d holders of %s", g.Token, g.Limit, g.Place, len(holders), key)
			}
		}
	}
}

func (r *referee) checkProgress() {
	m := r.model
	if next, known := m.NextWait(); known && next <= m.now || m.now < r.demands.grantsFrom {
		return // the leader proposes another entry
	}
	queued := map[string]bool{}
	for _, w := range r.inTurn(m.waiters) {
		if w.Detached && !r.reserves(w) {
			continue
		}
		free := 0
		for _, key := range w.Keys {
			holders := r.holdersOf(key)
			objects := func(g *Grant) bool { return !allows(g.Limit, len(holders)+1) }
			if !queued[key] && allows(w.Limit, len(holders)+1) && first(holders, objects) == nil {
				free++
			}
			queued[key] = true
		}
		if free >= w.Take && !w.Detached {
			progress.broken("o%d takes %d keys, and is in front of %d", w.Owner, w.Take, free)
		}
	}
}

// claimsWithID returns the waiters and live grants that have a holder ID.
func (r *referee) claimsWithID() (claims []*Claim) {
	for _, w := range r.model.waiters {
		claims = append(claims, &w.Claim)
	}
	for _, g := range r.model.grants {
		if r.live(*g) {
			claims = append(claims, &g.Claim)
		}
	}
	return filter(claims, func(c *Claim) bool { return c.Holder != noHolder })
}

func (r *referee) checkOnePerHolder() {
	type use struct {
		key    string
		holder [16]byte
	}
	seen := map[use]bool{}
	for _, c := range r.claimsWithID() {
		for _, key := range c.Keys {
			if seen[use{key, c.Holder}] {
				onePerHolder.broken("h%d exists twice at %s", c.Holder[0], key)
			}
			seen[use{key, c.Holder}] = true
		}
	}
}

func (r *referee) checkReleaseByID() {
	c := r.command
	if c.Op != FindHolder {
		return
	}
	answers := filter(r.outcomes, func(o Outcome) bool { return o.Result == Found || o.Refusal.Reason == RefusedNothingHeld })
	if len(answers) == 0 {
		return // the release has failed
	}
	found := first(r.model.grants, func(g *Grant) bool { return g.Token == answers[0].Token })
	for _, left := range r.claimsWithID() {
		if left.Holder == c.Holder && len(common(left.Keys, c.Set)) > 0 && (found == nil || left != &found.Claim) {
			fullRelease.broken("%s leaves o%d", commandText(c), left.Owner)
		}
	}
}

// noteReceipt remembers what a client with a holder ID now relies on. Found promises nothing.
func (r *referee) noteReceipt(o Outcome) {
	if o.Receipt != nil && o.Result != Found && r.asked(o).Holder != noHolder {
		r.receipts = append(r.receipts, &issued{Outcome: o, holder: r.asked(o).Holder, until: r.model.now + o.Receipt.Remaining})
	}
}

// voidReceipts applies the only exceptions to keptReceipts. An acquire's own client gives up its
// receipt if it withdraws, or if it retries, and never has one that was not delivered. A release
// or an operator ends the receipts of the holder ID, but not those with a later token.
func (r *referee) voidReceipts(o Outcome) {
	released := first(r.receipts, func(i *issued) bool { return o.Result == Released && i.Token == o.Token })
	for _, i := range r.receipts {
		switch {
		case o.Result == Withdrawn, o.Result == Granted && o.Receipt != nil:
			i.void = i.void || i.Result == Granted && i.Owner == o.Owner
		case released == nil:
		case r.command.Op == Free:
			i.void = i.void || i == released
		case i.holder == released.holder && slices.Equal(i.Receipt.Keys, released.Receipt.Keys):
			i.void = i.void || i.Token <= o.Token
		}
	}
}

// voidRetriedReceipts is for a retry in a waiting period, which may have no outcome.
func (r *referee) voidRetriedReceipts() {
	if g := r.givenBack(); g != nil {
		for _, i := range r.receipts {
			i.void = i.void || i.Result == Granted && i.Token == g.Token && !i.Receipt.Pinned
		}
	}
}

func (r *referee) validReceipts() []*issued {
	return filter(r.receipts, func(i *issued) bool { return !i.void && r.model.now < i.until })
}

// checkReceipts checks that each valid receipt has a grant behind it. By exclusion, no stranger can then have its keys or its place.
func (r *referee) checkReceipts() {
	for _, i := range r.validReceipts() {
		backs := func(g *Grant) bool {
			return g.Holder == i.holder && slices.Equal(g.Keys, i.Receipt.Keys) && g.Place == i.Place && g.Deadline >= i.until
		}
		if first(r.model.grants, backs) == nil {
			keptReceipts.broken("%s is valid until %s", outcomeText(i.Outcome), clockText(i.until))
		}
	}
}
