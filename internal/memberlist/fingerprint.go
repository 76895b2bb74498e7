package memberlist

import (
	"crypto/sha256"
	"encoding/hex"

	"ticketing/proto/wire3"
)

// Hash is the same on all members that were given the same cluster and list.
func (m *List) Hash() [32]byte {
	return sha256.Sum256([]byte(m.Cluster + "\n" + m.list()))
}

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
