package benchmarks

// pauseMeter finds the longest time for which a worker has waited without being served. A gap in which
// it has asked for nothing is no pause, or a low rate would look like an outage. Times are by the worker's clock.
type pauseMeter struct {
	waiting bool
	since   int64

	longest, longestFrom int64
}

// begin notes that requests are waiting, unless that is known.
func (p *pauseMeter) begin(now int64) {
	if !p.waiting {
		p.waiting = true
		p.since = now
	}
}

// lasted returns how long the present pause has lasted, or 0 if there is none.
func (p *pauseMeter) lasted(now int64) int64 {
	if !p.waiting {
		return 0
	}
	return now - p.since
}

// end notes that a request was served. What lies in the warm-up does not count.
func (p *pauseMeter) end(now int64) {
	if from := max(p.since, 0); p.waiting && now-from > p.longest {
		p.longest = now - from
		p.longestFrom = from
	}
	p.waiting = false
}
