package memberlist

import (
	"fmt"
	"log/slog"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ticketing/consensus"
	"ticketing/storage"
)

// CreateStore creates the store of this member in dir, and sets m.Store if it is zero.
func (m *List) CreateStore(fs vfs.FS, dir string) error {
	options := quietOptions(fs, m.identity())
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
