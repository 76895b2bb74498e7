package lock

import "ticketing/lock/internal/container"

// noteID is 0 for no note.
type noteID uint32

// notes is the notes of all grants and waiters, each with the number of references to it. They are
// kept apart from the profiles, because many clients send another note with each acquire.
type notes struct {
	texts    *container.KeyMap[noteID, uint32]
	lastCopy string // most notes equal the one before, and then copyOf need not allocate
}

func newNotes() notes { return notes{texts: container.NewKeyMap[noteID, uint32]()} }

// intern returns a new reference to a note. Among CountMax others, a new note is dropped.
func (ns *notes) intern(text []byte) noteID {
	if len(text) == 0 {
		return 0
	}
	hash := ns.texts.Hash(text)
	id := ns.texts.Find(hash, text)
	if id == 0 && ns.texts.Len() < CountMax {
		id = ns.texts.Add(hash, text)
	}
	ns.retain(id)
	return id
}

func (ns *notes) retain(id noteID) {
	if id != 0 {
		*ns.texts.At(id)++
	}
}

func (ns *notes) release(id noteID) {
	if id == 0 {
		return
	}
	refs := ns.texts.At(id)
	*refs--
	if *refs == 0 {
		ns.texts.Remove(id)
	}
}

// text is valid until the last reference to the note is released.
func (ns *notes) text(id noteID) []byte {
	if id == 0 {
		return nil
	}
	return ns.texts.Bytes(id)
}

func (ns *notes) copyOf(id noteID) string {
	if id == 0 {
		return ""
	}
	if text := ns.texts.Bytes(id); ns.lastCopy != string(text) {
		ns.lastCopy = string(text)
	}
	return ns.lastCopy
}

func (t *Table) grantNote(id grantID) []byte { return t.notes.text(t.grants.notes.At(id)) }

// attachNote passes a reference to a note on to a new grant.
func (t *Table) attachNote(id grantID, note noteID) {
	if note != 0 {
		t.grants.notes.Set(id, note)
	}
}

func (t *Table) grantIdentity(id grantID) Identity {
	return t.profiles.At(t.grants.At(id).profile).with(t.notes.copyOf(t.grants.notes.At(id)))
}

func (t *Table) waiterIdentity(w *waiter) Identity {
	return t.profiles.At(w.profile).with(t.notes.copyOf(w.note))
}
