package lock

// A leader asks these questions about commands that are not in the log yet. The answers are as of the last applied
// entry, and change nothing that is replicated.

// Holds reports whether the token of s holds its key.
func (t *Table) Holds(s *Sent) bool { return t.holderWithToken(t.keys.find(s.FirstKey), s.Token) != 0 }
