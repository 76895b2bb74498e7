package memberlist

import (
	"crypto/sha256"
	"encoding/hex"

	"ticketing/proto/wire3"
)

// Hash is made of the cluster's name and its first list. No change of members and no recovery
// changes it, because members and wire 3 clients recognise their cluster by it.
func (m *List) Hash() [32]byte {
	if m.fromInitMember() {
		return m.hashOfMembers()
	}
	return m.firstHash
}

func (m *List) hashOfMembers() [32]byte { return sha256.Sum256([]byte(m.Cluster + "\n" + m.list())) }

// Fingerprint identifies the cluster to wire 3 clients. m is nil for a standalone
// server.
func Fingerprint(m *List) wire3.Fingerprint {
	if m == nil {
		return wire3.SingleFingerprint()
	}
	hash := m.Hash()
	return sha256.Sum256(append([]byte("ticketing/cluster/v3\n"), hash[:]...))
}

// HexFingerprint formats the fingerprint as client settings expect it.
func HexFingerprint(m *List) string {
	f := Fingerprint(m)
	return hex.EncodeToString(f[:])
}
