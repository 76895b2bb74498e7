package lock

import "slices"

// Scan is a List in steps, between which the table goes on changing. Each hold that
// lasts throughout is listed once, and no step looks at more grants than it is allowed.
type Scan struct {
	// The last hold that was listed.
	token uint64
	key   string

	table  *Table  // that keeps passed up to date; nil before the first step
	passed grantID // no hold up to this grant is left to list; 0: start with the first
}

// NewScan returns a scan that begins after the hold of token on key, which need not exist any
// more. With token 0 it lists all holds.
func NewScan(token uint64, key string) *Scan { return &Scan{token: token, key: key} }

// Step continues a scan, in this table or in one that has replaced it. It calls f for the
// next holds until f returns false or about most are looked at, and reports whether the
// scan has come to the end of the table. The scan must be closed afterwards.
func (t *Table) Step(s *Scan, most int, f func(h *LockInfo) bool) (end bool) {
	if s.table != t {
		t.openScan(s)
	}
	id := t.grants.byToken.First
	if s.passed != 0 {
		id = t.grants.links(s.passed).Next
	}
	for ; id != 0 && most > 0; s.passed, id = id, t.grants.links(id).Next {
		g := t.grants.At(id)
		for _, key := range t.grantKeys(g, new(keyBuffer)) {
			most--
			listed := g.token() < s.token || g.token() == s.token && string(t.keys.Bytes(key)) <= s.key
			if listed {
				continue
			}
			info := t.describe(key, id)
			s.token, s.key = info.Token, info.Key
			if !f(&info) {
				return false
			}
		}
	}
	return id == 0
}

// openScan jumps to the last hold that was listed. If that has ended, the scan
// has to walk there, in as many steps as it takes.
func (t *Table) openScan(s *Scan) {
	s.Close()
	s.table, t.scans = t, append(t.scans, s)
	if id := t.holderWithToken(t.keys.find([]byte(s.key)), s.token); id != 0 {
		s.passed = t.grants.links(id).Prev
	}
}

// Close ends a scan. Until then, each grant that ends has to look at it. It may be called again.
func (s *Scan) Close() {
	if t := s.table; t != nil {
		t.scans = slices.DeleteFunc(t.scans, func(other *Scan) bool { return other == s })
	}
	s.table, s.passed = nil, 0
}

// moveScansOff must be called before a grant leaves the list by token. A scan that had
// stopped at it would otherwise go on from a freed record.
func (t *Table) moveScansOff(id grantID) {
	for _, s := range t.scans {
		if s.passed == id {
			s.passed = t.grants.links(id).Prev
		}
	}
}
