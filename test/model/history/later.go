package history

// laterReleases sums up the releases with a delay that name one grant. The first to take effect
// sets the end of the grant, and nobody knows which that was. If it finds the grant expired, it
// is a plain release.
type laterReleases struct {
	from   int64 // the grant is not done before
	surely int64 // it is done or gone from then on, as an answer says
	end    int64 // a delay is not over before
	over   int64 // and all surely are from then on, in calm
}

// noLaterReleases leaves every bound of a grant as it is.
var noLaterReleases = laterReleases{from: Never, surely: Never, end: Never}

// releasesLater reports whether o is a release with a delay.
func (o *Op) releasesLater() bool { return o.Kind == Release && o.DelayMillis > 0 }

// releasedNow reports whether the answer to o says that it has ended its grant.
func (o *Op) releasedNow() bool { return o.Outcome == Released && !o.releasesLater() }

func (o *Op) delay() int64 { return int64(o.DelayMillis) * millisecond }

// findLaterReleases returns the sums by token.
func (k *keyLog) findLaterReleases(r *Rules) map[uint64]laterReleases {
	sums := map[uint64]laterReleases{}
	for _, o := range k.ops {
		if !o.releasesLater() || o.Outcome != Released && !o.mayHaveActed() {
			continue
		}
		l, ok := sums[o.Token]
		if !ok {
			l = noLaterReleases
		}
		acted := o.Return
		if o.Outcome == Released {
			l.surely = min(l.surely, o.Return)
		} else {
			acted = r.settled(o)
		}
		l.from, l.end, l.over = min(l.from, o.Call), min(l.end, o.Call+r.least(o.delay())), max(l.over, r.by(acted, o.delay()))
		sums[o.Token] = l
	}
	return sums
}

// unlessDone returns when a disconnect, a repeat or a withdrawal at a time may end the grant.
// None of them ends a done one.
func (l *laterReleases) unlessDone(at int64) int64 {
	if at > l.surely {
		return Never
	}
	return at
}

// extend returns the earliest end of a lease, given that o released it later. The delay counts
// only if the lease can't have been over by then.
func (l *laterReleases) extend(end int64, o *Op) int64 {
	if o.Return < end {
		return max(end, l.end)
	}
	return end
}

// mayExplain reports whether o is a renewal that may have found the grant done.
func (l *laterReleases) mayExplain(o *Op) bool { return o.Kind == Keep && l.from <= o.Return }
