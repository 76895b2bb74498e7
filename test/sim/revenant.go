package sim

// revenant is a leader that comes back with what nobody knows of. First nobody
// hears what it proposes; it is elected again while the others have stood still,
// and nobody hears of that either; the others go on with a leader of their own,
// from an earlier slot; that one dies early. Whoever leads next finds on the
// revenant's disk, above the last leader's first entry, batches and a first entry
// of reigns that are over.
type revenant struct {
	host  *host // nil: nobody has led yet. Another, if that one comes first
	until Time
	again bool   // it leads for the second time
	mend  func() // of its links
}

// haunt begins the story of whoever leads now or is the next to do so, unless
// another story is under way.
func (w *World) haunt(long Time) {
	if w.revenant != nil && w.now < w.revenant.until {
		return
	}
	w.revenant = &revenant{until: w.now + long}
	if l := w.leader(); l != nil {
		w.revenant.begin(w, l)
	}
}

func (r *revenant) begin(w *World, h *host) {
	d := w.params.ElectionTimeout
	r.host = h
	// Not at once: it has to have something to propose.
	w.after(w.harmRand.span(d, 2*d), func() {
		if r.again || !h.leads() || !w.faulty {
			r.host = nil
			return
		}
		w.after(3*d/2, w.network.cut(func(from, _ *host) bool { return from == h }))
		w.after(4*d, w.network.cut(func(from, to *host) bool { return from != h && to != h }))
		woken := w.harmRand.span(3*d, 7*d/2)
		for _, other := range w.hosts {
			if other != h {
				other.pause()
				w.after(woken, other.resume)
			}
		}
	})
}

// goOn goes on with the story when h has begun to lead.
func (r *revenant) goOn(w *World, h *host) {
	switch {
	case r.host == nil, h != r.host && !r.again:
		r.begin(w, h)
	case h == r.host && !r.again:
		r.again = true
		r.mend = w.network.cut(func(from, to *host) bool { return from == h || to == h })
		w.after(r.until-w.now, r.mend)
	case h != r.host && r.again:
		r.endWhenServing(w, h, h.life)
	}
}

// endWhenServing ends the process of h as soon as its first entry is chosen, or
// hardly later, and the story with it.
func (r *revenant) endWhenServing(w *World, h *host, life int) {
	switch {
	case h.life != life || w.now >= r.until || !w.faulty:
	case !h.node.Serving():
		w.after(w.params.Network.Delay, func() { r.endWhenServing(w, h, life) })
	default:
		r.until = w.now
		r.mend()
		w.down(h, 4*w.params.ElectionTimeout, func() { h.crash("killed by the fault revenant") })
	}
}
