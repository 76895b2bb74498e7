package lock

import "slices"

// calendar turns log time into the wall clock's time. The two drift apart in steps: log time stands
// still while there is no leader, and a wall clock may be set. With the steps, a grant can be dated
// when it ends, and needs no date of its own.
type calendar struct {
	eras []era // by their beginnings
	// leaderFrom is the first log time that belongs to this leader alone. From rules 8 on, it takes over
	// the time of the leaders before it that have logged no clock.
	leaderFrom Time
}

// era is a stretch of log time that lasts until the next one begins.
type era struct {
	from  Time
	epoch int64 // the wall clock at log time 0
}

// set begins an era. If there are too many, the smallest step is forgotten.
func (c *calendar) set(from Time, epoch int64) {
	c.eras = slices.DeleteFunc(c.eras, func(e era) bool { return e.from >= from })
	c.eras = append(c.eras, era{from, epoch})
	if len(c.eras) <= erasMax {
		return
	}
	step := func(i int) int64 { d := c.eras[i].epoch - c.eras[i-1].epoch; return max(d, -d) }
	smallest := 1
	for i := 2; i < erasMax; i++ { // the newest stays
		if step(i) < step(smallest) {
			smallest = i
		}
	}
	c.eras = slices.Delete(c.eras, smallest, smallest+1)
}

// setClock applies the leader's reading of its wall clock. Its first one also dates what has
// happened since it began to lead.
func (t *Table) setClock(unixNanos int64) {
	h := &t.history
	from := t.now
	if h.epoch == 0 {
		from = h.calendar.leaderFrom
	}
	h.epoch = unixNanos - int64(t.now)
	if t.bounded() {
		h.calendar.set(from, h.epoch)
	}
}

// IsDated reports whether the latest leader has logged its clock.
func (t *Table) IsDated() bool { return t.history.epoch != 0 }

// LastDate returns the Date of the last entry whose leader has logged its clock, or 0 if none has.
func (t *Table) LastDate() int64 {
	if t.IsDated() {
		return t.Date(t.now)
	}
	return t.Date(max(t.history.calendar.leaderFrom, 1) - 1)
}

// Date returns a log time by the wall clock in Unix nanoseconds, or 0 if that is not known. For a
// time before rules 4 it is too late by the outages between that time and the switch.
func (t *Table) Date(at Time) int64 {
	h := &t.history
	epoch, eras := h.epoch, h.calendar.eras
	if len(eras) > 0 && (epoch != 0 || at < h.calendar.leaderFrom) {
		i := len(eras) - 1
		for i > 0 && at < eras[i].from {
			i--
		}
		epoch = eras[i].epoch
	}
	if epoch == 0 {
		return 0
	}
	return epoch + int64(at)
}
