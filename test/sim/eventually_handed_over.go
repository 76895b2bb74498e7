package sim

// eventuallyHandedOver: some time after all faults have ended, a leader that is
// asked to end hands leadership over: when its process ends another node leads,
// and no election time-out had to pass.
type eventuallyHandedOver struct {
	asked map[*host]handingOver // who is ending
}

// handingOver is an end that was asked for.
type handingOver struct {
	led bool
	at  Time
}

// asked: the process of h is to end.
func (e *eventuallyHandedOver) ask(w *World, h *host) {
	if e.asked == nil {
		e.asked = map[*host]handingOver{}
	}
	e.asked[h] = handingOver{led: h.leads(), at: w.now}
}

// ended: the process of h has ended as it was asked to.
func (e *eventuallyHandedOver) ended(w *World, h *host) {
	a := e.asked[h]
	if !a.led || len(w.hosts) == 1 || int64(a.at) < w.checks.calmFrom() {
		return
	}
	if took := w.now - a.at; took >= 2*w.params.ElectionTimeout {
		checkHandOver.failf("%v took %.3f s to hand over leadership", h, took.Seconds())
	}
	for _, other := range w.hosts {
		if other != h && other.leads() {
			w.checks.stats.HandedOver++
			return
		}
	}
	checkHandOver.failf("the leader %v stopped gracefully without a successor", h)
}
