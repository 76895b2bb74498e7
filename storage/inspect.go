package storage

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
)

// Summary describes a store without opening it.
type Summary struct {
	Identity Identity
	Format   int    // of everything of our own
	Engine   string // the engine's format
	Bytes    uint64 // size of all files
}

// Inspect summarizes the store in dir. It modifies nothing and works on a store that
// is in use.
func Inspect(dir string, opt Options) (Summary, error) {
	opt = opt.withDefaults()
	what, names, err := inspectDir(opt.FS, dir)
	if err != nil {
		return Summary{}, err
	}
	if what == superseding {
		return Summary{}, interruptedError(dir)
	}
	if what != present {
		return Summary{}, &Error{File: dir, What: "no store here", Kind: ErrMissing}
	}
	identity, err := readIdentity(dir, opt.FS)
	if err != nil {
		return Summary{}, err
	}
	desc, err := pebble.Peek(dir, readOnlyFS{opt.FS})
	if err != nil {
		return Summary{}, ioError(dir, "can't be read", err)
	}
	sum := Summary{Identity: identity, Format: int(identity.Format), Engine: fmt.Sprintf("pebble %d", desc.FormatMajorVersion)}
	for _, name := range names {
		if info, err := opt.FS.Stat(opt.FS.PathJoin(dir, name)); err == nil { // the server may have removed it
			sum.Bytes += uint64(info.Size())
		}
	}
	return sum, nil
}

// Membership returns the membership record of the store in dir, or nil. It verifies the store
// as Open does, and modifies nothing. A store in use gives ErrLocked.
func Membership(dir string, opt Options) ([]byte, error) {
	if _, err := Identify(dir, opt); err != nil {
		return nil, err
	}
	s, err := Take(dir, opt)
	if err != nil {
		return nil, err
	}
	recovered, _, err := s.Read()
	return recovered.Membership, errors.Join(err, s.Close())
}
