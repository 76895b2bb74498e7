package sim

import "sort"

// alwaysRisingTokens checks that tokens are unique, start above the seed in the log, and
// increase in real-time order over all keys.
type alwaysRisingTokens struct {
	// begin is the highest seed or floor that the log had before the first grant.
	begin   uint64
	begun   bool   // the log has a grant
	last    uint64 // the highest that any log has granted
	seen    map[uint64]bool
	answers []answeredToken // in the order in which they came
}

type answeredToken struct {
	at  Time
	max uint64 // greatest token answered up to at
}

// raised takes the seed of a leader's first entry, or the floor of a wait.
func (a *alwaysRisingTokens) raised(seed uint64) {
	if !a.begun {
		a.begin = max(a.begin, seed)
	}
}

// forgetSeeds is called when another log takes over. The seed of one that granted nothing binds no successor.
func (a *alwaysRisingTokens) forgetSeeds() {
	if !a.begun {
		a.begin = 0
	}
}

// logged is called for each grant in the chosen log.
func (a *alwaysRisingTokens) logged(token uint64) { a.begun, a.last = true, max(a.last, token) }

func (a *alwaysRisingTokens) granted(o *op) {
	if a.seen == nil {
		a.seen = map[uint64]bool{}
	}
	if o.Token <= a.begin {
		checkTokens.failf("%v got token %d, but tokens start above %d", o, o.Token, a.begin)
	}
	if o.Token == 0 || a.seen[o.Token] {
		checkTokens.failf("%v got token %d, which was granted before", o, o.Token)
	}
	a.seen[o.Token] = true
	if before := a.greatestBefore(Time(o.Call)); o.Token <= before {
		checkTokens.failf("%v got token %d, but the higher token %d was granted before it was sent", o, o.Token, before)
	}
	most := o.Token
	if n := len(a.answers); n > 0 {
		most = max(most, a.answers[n-1].max)
	}
	a.answers = append(a.answers, answeredToken{Time(o.Return), most})
}

// greatestBefore is the greatest token answered strictly before t.
func (a *alwaysRisingTokens) greatestBefore(t Time) uint64 {
	n := sort.Search(len(a.answers), func(i int) bool { return a.answers[i].at >= t })
	if n == 0 {
		return 0
	}
	return a.answers[n-1].max
}
