package storage

import (
	"bytes"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"ticketing/consensus"
)

// Stopped is a store that no server uses, and that none can open until Close.
type Stopped struct {
	dir      string
	opt      Options
	identity Identity
	lock     *pebble.Lock
}

// Take locks the store in dir, whatever its identity. A store in use gives ErrLocked.
func Take(dir string, opt Options) (*Stopped, error) {
	opt = opt.withDefaults()
	opt.Create = false
	if err := ensureStore(dir, opt); err != nil {
		return nil, err
	}
	lock, err := lockDir(dir, opt.FS)
	if err != nil {
		return nil, err
	}
	identity, err := readIdentity(dir, opt.FS)
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return &Stopped{dir: dir, opt: opt, identity: identity, lock: lock}, nil
}

// Identity says whose store this is.
func (s *Stopped) Identity() Identity { return s.identity }

// Read verifies the store and returns what Open would. It modifies nothing.
func (s *Stopped) Read() (consensus.Recovered, [][]byte, error) {
	c, err := s.verifier().verify()
	if err != nil {
		return consensus.Recovered{}, nil, err
	}
	return c.recovered, c.chunks, nil
}

// Membership returns the membership record, or nil. It is quick, because it leaves out the checks of
// the tables and of the other records. It modifies nothing.
func (s *Stopped) Membership() ([]byte, error) {
	if record, ok := s.peekMembership(); ok {
		return record, nil
	}
	recovered, _, err := s.Read() // says what is wrong, and in which file
	return recovered.Membership, err
}

func (s *Stopped) peekMembership() (record []byte, ok bool) {
	v := s.verifier()
	if v.checkFiles() != nil {
		return nil, false
	}
	db, err := v.openEngine()
	if err != nil {
		return nil, false
	}
	defer db.Close()
	value, closer, err := db.Get(keyMembership)
	if err != nil {
		return nil, errors.Is(err, pebble.ErrNotFound)
	}
	defer closer.Close()
	return newRecordCodec(s.identity.Store).verifyChecksum(keyMembership, bytes.Clone(value))
}

func (s *Stopped) verifier() *verifier {
	return &verifier{dir: s.dir, opt: s.opt, identity: s.identity, lock: s.lock}
}

// Close lets others use the store.
func (s *Stopped) Close() error { return unlock(s.dir, s.lock) }
