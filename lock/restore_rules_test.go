package lock

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// forgery builds the records of a snapshot whose header announces any number of others.
type forgery struct {
	version         uint32
	grants, waiters uint64
	ends, term      uint64
}

const forgedNow = 100

func (f forgery) header() []byte {
	s := roomy(false)
	s.Version, s.ReleaseOnDisconnect = f.version, true
	b := AppendSettings(appendNumbers(binary.BigEndian.AppendUint32([]byte{recordHeader}, f.version), forgedNow), s)
	b = appendNumbers(b, 9, 9, f.grants, f.waiters, 0)
	if f.version >= ExtendedVersion {
		b = appendNumbers(b, f.term, 0, 0, f.ends)
	}
	return b
}

// forged is a grant or a waiter for the keys "a", "b" and so on.
type forged struct {
	profile
	note          string
	number, owner uint64 // the number is its token or arrival
	from, to      Time
	conn          Conn
	place         uint16
	term          uint64
}

func (f forged) keyBytes() []byte {
	b := []byte{f.keys}
	for i := range f.keys {
		b = append(b, 1, 'a'+i)
	}
	return b
}

func forge(number uint64, changes []func(*forged)) forged {
	f := forged{profile: profile{origin: fromExtended, keys: 1, limit: exclusive}, number: number, owner: number, to: forgedNow, term: 2}
	for _, change := range changes {
		change(&f)
	}
	return f
}

func forgedGrant(token uint64, changes ...func(*forged)) []byte {
	f := forge(token, changes)
	b := appendNumbers([]byte{recordGrant}, f.number, f.owner, uint64(f.from), uint64(f.to), uint64(f.conn))
	return append(appendProfile(binary.BigEndian.AppendUint16(b, f.place), &f.profile, []byte(f.note)), f.keyBytes()...)
}

func forgedWaiter(arrival uint64, changes ...func(*forged)) []byte {
	f := forge(arrival, changes)
	b := appendNumbers([]byte{recordWaiter}, f.number, 1, 100+f.owner, uint64(f.to))
	b = appendNumbers(binary.BigEndian.AppendUint32(b, 1000), f.term, uint64(f.from))
	return append(appendProfile(b, &f.profile, []byte(f.note)), f.keyBytes()...)
}

// firstComplaint returns the error of the first record that is refused, or nil.
func firstComplaint(records ...[]byte) error {
	return NewRestorer().Add(bytes.Join(records, nil))
}

// The digest does not help against a snapshot of a table that a bug has spoilt. So each rule of a
// sound table is checked by itself: the last value that keeps it is accepted, and the next is not.
func TestEachRuleOfASoundTableIsCheckedWhileItIsRestored(t *testing.T) {
	type records = [][]byte
	type change = func(*forged)
	head := func(version uint32, grants, waiters uint64) []byte {
		return forgery{version: version, grants: grants, waiters: waiters, term: 2}.header()
	}
	grant := func(c change) records { return records{head(Version, 1, 0), forgedGrant(1, c)} }
	waiter := func(c change) records { return records{head(Version, 1, 1), forgedGrant(1), forgedWaiter(1, c)} }
	none := func(*forged) {}
	places := func(place uint16) change { return func(f *forged) { f.limit, f.place = 3, place } }
	twoGrants := func(a, b change) records { return records{head(Version, 2, 0), forgedGrant(1, a), forgedGrant(2, b)} }
	threeGrants := func(place uint16) records {
		of99 := func(place uint16) change { return func(f *forged) { f.limit, f.place = 99, place } }
		return records{head(Version, 3, 0), forgedGrant(1, of99(0)), forgedGrant(2, of99(1)), forgedGrant(3, of99(place))}
	}
	shared := func(f *forged) { f.limit = 0 }
	transient := func(term uint64) change { return func(f *forged) { f.origin, f.term = fromAcquireSet, term } }
	twoWaiters := func(version uint32, a, b change) records {
		return records{head(version, 1, 2), forgedGrant(1), forgedWaiter(1, a), forgedWaiter(2, b)}
	}
	job := func(keys, take uint8, more ...change) change {
		return func(f *forged) {
			f.detailed = true
			f.keys = keys
			f.take = take
			for _, c := range more {
				c(f)
			}
		}
	}
	holder := func(id byte) change {
		return func(f *forged) {
			f.id[0] = id
			f.hasHolder = true
		}
	}
	pinned := func(f *forged) { f.pinned = true }
	live := func(f *forged) { f.to = forgedNow + 1 }
	bound := func(f *forged) { f.conn = 1 }
	detached := func(f *forged) { f.term = 1 }
	grantAndWaiter := func(a, b change) records { return records{head(Version, 1, 1), forgedGrant(1, a), forgedWaiter(1, b)} }
	shelved := func(version uint32, e fact) records {
		return records{head(version, 0, 0), appendNumbers(e.appendTo(nil), 0, 0, 0)}
	}
	endWithID := &End{Key: "a", Reason: EndForced, HasHolderID: true}
	refusedPool := func(take int) *Refused { return &Refused{Key: "a", How: TriedOnce, Take: take} }
	client := func(conn byte) []byte { return append(appendNumbers([]byte{recordClient}, uint64(conn)), 0, 0) }
	closing := func(conn uint64) []byte { return appendNumbers([]byte{recordClosing}, conn) }
	paused := func(key string) []byte { return appendText([]byte{recordPaused}, key) }
	end := func(reason EndReason) []byte {
		return appendEnd(nil, &endRecord{End: End{Reason: reason}, key: []byte("a")})
	}
	oneEnd := forgery{version: ExtendedVersion, ends: 1, term: 2}.header()
	oldSet := func(kind byte, numbers int) []byte {
		return slices.Concat(appendNumbers([]byte{kind}, 1), make([]byte, numbers), []byte{2, 1, 'a', 1, 'b'})
	}
	oldGrant := slices.Concat(appendNumbers([]byte{recordOldGrant}, 1, 0, 0, 0, 0), []byte{1, 'a'})
	for name, tc := range map[string]struct {
		sound, spoilt records
		want          string
	}{
		"a term":               {records{head(Version, 0, 0)}, records{forgery{version: Version}.header()}, "broken header"},
		"a whole header":       {nil, records{head(Version, 0, 0)[:3]}, "broken header"},
		"a cut header":         {nil, records{head(Version, 0, 0)[:50]}, "broken header"},
		"the version":          {nil, records{slices.Concat(head(BaseVersion, 0, 0)[:5], head(Version, 0, 0)[5:])}, "broken header"},
		"how many grants":      {records{head(Version, recordsMax, 0)}, records{head(Version, recordsMax+1, 0)}, "more than"},
		"how many waiters":     {records{head(Version, 0, recordsMax)}, records{head(Version, 0, recordsMax+1)}, "more than"},
		"one name":             {records{head(ExtendedVersion, 0, 0), client(1), client(2)}, records{head(Version, 0, 0), client(1), client(1)}, "broken name"},
		"a cut name":           {nil, records{head(Version, 0, 0), client(1)[:5]}, "broken name"},
		"names need rules 3":   {nil, records{head(BaseVersion, 0, 0), client(1)}, "out of place"},
		"names come first":     {nil, append(grant(none), client(1)), "out of place"},
		"paused keys rise":     {records{head(Version, 0, 0), paused("a"), paused("b")}, records{head(Version, 0, 0), paused("a"), paused("a")}, "broken paused"},
		"paused keys first":    {nil, append(grant(none), paused("a")), "out of place"},
		"closing ones rise":    {records{head(Version, 0, 0), closing(1), closing(2)}, records{head(Version, 0, 0), closing(1), closing(2), closing(2)}, "broken closing"},
		"a cut closing one":    {nil, records{head(Version, 0, 0), closing(1)[:5]}, "broken closing"},
		"closing in rules 4":   {nil, records{head(ExtendedVersion, 0, 0), closing(1)}, "out of place"},
		"closing ones first":   {nil, append(grant(none), closing(1)), "out of place"},
		"the first reason":     {records{oneEnd, end(EndReleased)}, records{oneEnd, end(0)}, "broken record of history"},
		"the last reason":      {records{oneEnd, end(EndReplaced)}, records{oneEnd, end(EndReplaced + 1)}, "broken record of history"},
		"a cut end":            {nil, records{oneEnd, bytes.TrimSuffix(end(EndForced), []byte("a"))}, "broken record of history"},
		"how many ends":        {nil, records{oneEnd, end(EndForced), end(EndForced)}, "out of place"},
		"grants in rules 3":    {nil, records{head(BaseVersion, 1, 0), forgedGrant(1)}, "out of place"},
		"waiters in rules 3":   {nil, records{head(BaseVersion, 1, 1), oldGrant, forgedWaiter(1)}, "out of place"},
		"waiting sets":         {records{head(multiKeyVersion, 1, 1), oldGrant, oldSet(recordOldMultiKeyWaiter, 26)}, records{head(1, 1, 1), oldGrant, oldSet(recordOldMultiKeyWaiter, 26)}, "out of place"},
		"an old set has two":   {nil, records{head(Version, 1, 0), slices.Concat([]byte{recordOldMultiKeyGrant}, oldGrant[1:41], []byte{1, 1, 'a'})}, "broken held key"},
		"the last token":       {grant(func(f *forged) { f.number = 9 }), grant(func(f *forged) { f.number = 10 }), "token 10"},
		"tokens rise":          {twoGrants(shared, shared), twoGrants(shared, func(f *forged) { f.limit, f.number = 0, 1 }), "token 1 between 1"},
		"granted by now":       {grant(func(f *forged) { f.from = forgedNow }), grant(func(f *forged) { f.from, f.to = forgedNow+1, 999 }), "a grant from"},
		"the last place":       {grant(places(2)), grant(places(3)), "broken held key"},
		"places in semaphores": {nil, grant(func(f *forged) { f.limit, f.place = 0, 1 }), "broken held key"},
		"a place is for one":   {twoGrants(places(1), places(0)), twoGrants(places(1), places(1)), "twice"},
		"also among several":   {threeGrants(64), threeGrants(1), "twice"},
		"done and unbound":     {grant(func(f *forged) { f.conn = 1 }), grant(func(f *forged) { f.conn, f.done = 1, true }), "bound"},
		"done without a call":  {grant(func(f *forged) { f.id[0] = 1 }), grant(func(f *forged) { f.id[0], f.done = 1, true }), "broken held key"},
		"the first origin":     {grant(func(f *forged) { f.origin = fromAcquireSet }), grant(func(f *forged) { f.origin = fromBaseRules }), "broken held key"},
		"the last origin":      {nil, grant(func(f *forged) { f.origin++ }), "broken held key"},
		"the longest note":     {grant(func(f *forged) { f.note = strings.Repeat("n", NoteMax) }), grant(func(f *forged) { f.note = strings.Repeat("n", NoteMax+1) }), "broken held key"},
		"flags of rules 4":     {nil, records{head(ExtendedVersion, 1, 0), forgedGrant(1, func(f *forged) { f.detailed = true })}, "later rules"},
		"a request's grant":    {twoGrants(shared, func(f *forged) { f.limit, f.owner, f.origin = 0, 1, fromAcquireSet }), twoGrants(shared, func(f *forged) { f.limit, f.owner = 0, 1 }), "a request for"},
		"a request's waiter":   {twoWaiters(Version, none, none), twoWaiters(Version, none, func(f *forged) { f.owner = 1 }), "a request for"},
		"a waiter's term":      {waiter(func(f *forged) { f.term = 1 }), waiter(func(f *forged) { f.term = 3 }), "broken waiter"},
		"waiting by now":       {waiter(func(f *forged) { f.from = forgedNow }), waiter(func(f *forged) { f.from = forgedNow + 1 }), "broken waiter"},
		"no waiter is done":    {nil, waiter(func(f *forged) { f.done = true }), "broken waiter"},
		"wire 2 has one key":   {waiter(func(f *forged) { f.origin = fromAcquire }), waiter(func(f *forged) { f.origin, f.keys = fromAcquire, 2 }), "broken waiter"},
		"the last arrival":     {waiter(func(f *forged) { f.number = 9 }), waiter(func(f *forged) { f.number = 10 }), "arrival 10"},
		"arrivals rise":        {nil, twoWaiters(Version, none, func(f *forged) { f.number = 1 }), "arrival 1 between 1"},
		"detached ones first":  {twoWaiters(Version, transient(1), transient(1)), twoWaiters(Version, transient(2), transient(1)), "broken waiter"},
		"detached in rules 4":  {twoWaiters(ExtendedVersion, transient(2), transient(2)), twoWaiters(ExtendedVersion, transient(1), transient(2)), "broken waiter"},

		"jobs need rules 5":       {grant(job(1, 1)), records{head(ReleaseLaterVersion, 1, 0), forgedGrant(1, job(1, 1))}, "later rules"},
		"so does an end's ID":     {shelved(Version, endWithID), shelved(ReleaseLaterVersion, endWithID), "broken record of history"},
		"and a refused pool":      {shelved(Version, refusedPool(1)), shelved(ReleaseLaterVersion, refusedPool(1)), "broken record of history"},
		"a refused pool's take":   {shelved(Version, refusedPool(SetMax)), shelved(Version, refusedPool(SetMax+1)), "broken record of history"},
		"a job is detailed":       {nil, grant(job(1, 1, func(f *forged) { f.detailed = false })), "broken held key"},
		"a grant is no pool":      {grant(job(2, 2)), grant(job(2, 1)), "broken held key"},
		"the largest grant":       {grant(job(SetMax, SetMax)), grant(job(SetMax+1, SetMax+1)), "broken held key"},
		"the largest set":         {waiter(func(f *forged) { f.keys = SetMax }), waiter(func(f *forged) { f.keys = SetMax + 1 }), "broken waiter"},
		"the largest pool":        {waiter(job(PoolMax, 1, detached)), waiter(job(PoolMax+1, 1, detached)), "broken waiter"},
		"a take of the keys":      {waiter(job(2, 2)), waiter(job(2, 3)), "broken waiter"},
		"a pool is exclusive":     {waiter(job(2, 2, shared)), waiter(job(3, 2, shared)), "broken waiter"},
		"a job has a number":      {nil, waiter(job(1, 1, func(f *forged) { f.origin = fromAcquire })), "broken waiter"},
		"a holder has an ID":      {nil, grant(job(1, 1, holder(0))), "broken held key"},
		"and is a job":            {nil, grant(holder(1)), "broken held key"},
		"a pin needs a holder":    {grant(job(1, 1, holder(1), pinned)), grant(job(1, 1, pinned)), "broken held key"},
		"and not a call ID":       {nil, grant(job(1, 1, pinned, func(f *forged) { f.id[0] = 1 })), "broken held key"},
		"no waiter is pinned":     {waiter(job(1, 1, holder(1))), waiter(job(1, 1, holder(1), pinned)), "broken waiter"},
		"a holder is unbound":     {grant(job(1, 1, bound)), grant(job(1, 1, holder(1), bound)), "bound"},
		"one live grant an ID":    {twoGrants(job(1, 1, shared, holder(1)), job(1, 1, shared, holder(1), live)), twoGrants(job(1, 1, shared, holder(1), live), job(1, 1, shared, holder(1))), "holder ID"},
		"one waiter an ID":        {twoWaiters(Version, job(1, 1, holder(1)), job(1, 1, holder(2))), twoWaiters(Version, job(1, 1, holder(1)), job(1, 1, holder(1))), "holder ID"},
		"an ID holds or it waits": {grantAndWaiter(job(1, 1, holder(1)), job(1, 1, holder(1))), grantAndWaiter(job(1, 1, holder(1), live), job(1, 1, holder(1))), "holder ID"},
	} {
		if err := firstComplaint(tc.sound...); err != nil {
			t.Errorf("%s: the sound one is refused: %v", name, err)
		}
		if err := firstComplaint(tc.spoilt...); !strings.Contains(fmt.Sprint(err), tc.want) {
			t.Errorf("%s: got %v, want %q", name, err, tc.want)
		}
	}
	// A later waiter may have an earlier stamp, so this rule is checked at the end.
	for take, hasToWait := range map[uint8]bool{2: false, 3: true} {
		if _, err := restore(waiter(job(3, take))...); strings.Contains(fmt.Sprint(err), "which is not held") == hasToWait {
			t.Errorf("a pool that takes %d of three keys, one of which is held: got %v", take, err)
		}
	}
	for want, header := range map[string][]byte{"lacks 1 records of history": oneEnd, "lacks 1 grants and 0": head(Version, 1, 0)} {
		if _, err := restore(header); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
