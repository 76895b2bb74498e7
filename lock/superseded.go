package lock

// A waiter that another call with its holder ID has ended may never hear of that: it is detached, or the answer
// is lost with the leader. Its client then repeats the request. As a new request, that would supersede the newer
// attempt in turn, or take the lock after the job's clean-up. So from rules 6 on, the table remembers its number.

// superseded is the request numbers of those waiters.
type superseded struct {
	records []supersededRecord // the oldest first
	numbers map[uint64]bool
	digest  uint64
}

type supersededRecord struct {
	number uint64
	until  Time
}

func (r supersededRecord) digest() uint64 { return mixAll(seedSuperseded, r.number, uint64(r.until)) }

func (s *superseded) add(r supersededRecord) {
	if len(s.records) == SupersededMax {
		s.dropOldest()
	}
	s.records = append(s.records, r)
	s.numbers[r.number] = true
	s.digest += r.digest()
}

func (s *superseded) dropOldest() {
	oldest := s.records[0]
	s.records = s.records[1:]
	delete(s.numbers, oldest.number)
	s.digest -= oldest.digest()
}

func (t *Table) rememberSuperseded(number uint64) {
	if t.hasStamps() {
		t.superseded.add(supersededRecord{number, t.after(GracePeriod)})
	}
}

// wasSuperseded reports whether c repeats the request of a waiter that is remembered.
func (t *Table) wasSuperseded(c *command) bool { return c.hasHolder && t.superseded.numbers[c.owner] }

// forgetSuperseded drops the records that are due. None goes in a grace period, when its client may be coming back.
func (t *Table) forgetSuperseded() {
	s := &t.superseded
	for len(s.records) > 0 && s.records[0].until <= t.now && !t.inGracePeriod() {
		s.dropOldest()
	}
}
