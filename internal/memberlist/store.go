package memberlist

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ticketing/consensus"
	"ticketing/storage"
)

// CreateStore creates the store of this member in dir, and sets m.Store if it is zero.
func (m *List) CreateStore(fs vfs.FS, dir string) error {
	options := quietOptions(fs, m.Identity())
	if err := storage.Create(dir, options); err != nil {
		return err
	}
	made, err := storage.Inspect(dir, options)
	if err != nil {
		return err
	}
	m.Store = consensus.StoreID(made.Identity.Store)
	return nil
}

// Read returns the list in the store in dir, which must belong to a member of cluster. It
// reads only the store's identity; opening the store verifies the rest.
func Read(fs vfs.FS, dir, cluster string) (*List, error) {
	identity, err := storage.Identify(dir, quietOptions(fs, storage.Identity{Mode: storage.ModeCluster, Cluster: cluster}))
	if err != nil {
		return nil, err
	}
	return Decode(identity)
}

// Latest returns the last list that the member has applied, or else First. Its store in dir
// must not be in use.
func (m *List) Latest(fs vfs.FS, dir string) (consensus.MemberList, error) {
	s, err := storage.Take(dir, quietOptions(fs, m.Identity()))
	if err != nil {
		return consensus.MemberList{}, err
	}
	record, err := s.Membership()
	if err = errors.Join(err, s.Close()); err != nil {
		return consensus.MemberList{}, err
	}
	return m.LatestOf(record)
}

// LatestOf is Latest for a caller that has the store's membership record, which may be nil.
func (m *List) LatestOf(record []byte) (consensus.MemberList, error) {
	if record == nil {
		return m.First(), nil
	}
	r, err := DecodeRecord(record)
	if err != nil || r.List.Slot == 0 || r.List.Slot < m.Slot { // a joiner applies the lists before its own, too
		return m.First(), err
	}
	return r.List, nil
}

func quietOptions(fs vfs.FS, identity storage.Identity) storage.Options {
	return storage.Options{Identity: identity, FS: fs, Logger: slog.New(slog.DiscardHandler)}
}

// DecodeRecord decodes a store's membership record, which says which stores the member knows.
func DecodeRecord(b []byte) (consensus.MembershipRecord, error) {
	r, err := consensus.DecodeMembership(b)
	if err != nil {
		return r, fmt.Errorf("read the store's membership record: %w; run a version at least as new as the one that wrote it", err)
	}
	return r, nil
}
