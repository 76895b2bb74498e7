package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"

	"ticketing/consensus"
)

// A claim is kept in a file of its own, so that an operator can remove it. The name has the store's
// ID, and the file counts whatever it holds. So it means nothing to another store in the directory, and
// neither a crash nor damage can lift it.

const claimTitle = "ticketd claim, format "

// Claim names the member of another cluster that has dialled this store's server.
type Claim struct {
	Node      consensus.NodeID
	Store     ID
	Host      string
	DialledAs consensus.NodeID
}

// ClaimFile returns the path of the file that keeps the claim on a store.
func ClaimFile(dir string, store ID) string { return filepath.Join(dir, "CLAIMED-"+store.String()) }

func (s *Store) claimFile() string { return ClaimFile(s.dir, s.identity.Store) }

// RecordClaim makes c durable.
func (s *Store) RecordClaim(c Claim) error {
	text := fmt.Appendf(nil, "%s%d\nnode: %d\nstore: %s\nhost: %s\ndialled as: %d\n", claimTitle, FormatReleased, c.Node, c.Store, c.Host, c.DialledAs)
	if err := writeTextFile(s.opt.FS, s.claimFile(), appendCheck(text)); err != nil {
		return err
	}
	return syncDir(s.opt.FS, s.dir)
}

// Claim returns the recorded claim, or nil. It is zero if its file is unreadable.
func (s *Store) Claim() (*Claim, error) {
	file := s.claimFile()
	if _, err := s.opt.FS.Stat(file); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, ioError(file, "can't be examined", err)
	}
	text, readErr := readTextFile(s.opt.FS, file)
	f, parseErr := parseTextFile(file, text, claimTitle, "node", "store", "host", "dialled as")
	node, nodeErr := strconv.ParseUint(f["node"], 10, 8)
	store, storeErr := ParseID(f["store"])
	dialledAs, dialledErr := strconv.ParseUint(f["dialled as"], 10, 8)
	var c Claim
	if errors.Join(readErr, parseErr, nodeErr, storeErr, dialledErr) == nil {
		c = Claim{Node: consensus.NodeID(node), Store: store, Host: f["host"], DialledAs: consensus.NodeID(dialledAs)}
	}
	return &c, nil
}

// RemoveClaim removes the recorded claim.
func (s *Store) RemoveClaim() error {
	if err := s.opt.FS.Remove(s.claimFile()); err != nil {
		return ioError(s.claimFile(), "can't be removed", err)
	}
	return syncDir(s.opt.FS, s.dir)
}
