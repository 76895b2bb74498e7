package lock

import (
	"encoding/binary"
	"fmt"
)

// An upgrade is stored instead of a batch in a log entry, and activates a newer
// version of the rules:
//
//	V version:4
const (
	opUpgrade  = 'V'
	upgradeLen = 1 + 4
)

// EncodeUpgrade returns the payload of the entry that activates version.
func EncodeUpgrade(version uint32) []byte {
	return binary.BigEndian.AppendUint32([]byte{opUpgrade}, version)
}

// DecodeUpgrade returns the version that payload activates, or false for a batch.
func DecodeUpgrade(payload []byte) (version uint32, ok bool) {
	if len(payload) != upgradeLen || payload[0] != opUpgrade {
		return 0, false
	}
	return binary.BigEndian.Uint32(payload[1:]), true
}

// Upgrade activates version, unless a newer one is active. Holders and waiters
// stay as they are. It fails if this program does not know the version.
func (t *Table) Upgrade(version uint32) error {
	if err := checkVersion(version); err != nil {
		return err
	}
	t.settings.Version = max(t.settings.Version, version)
	t.shelveHistory()
	return nil
}

// Version is the active version of the rules; 0 before the first Start.
func (t *Table) Version() uint32 { return t.settings.Version }

func checkVersion(version uint32) error {
	if version > Version {
		return fmt.Errorf("lock: settings of version %d, and this program knows versions up to %d: run a newer ticketd", version, Version)
	}
	return nil
}
