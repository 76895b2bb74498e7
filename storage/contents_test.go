package storage

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"ticketing/consensus"
)

func recordsOf(t *testing.T, db pebble.Reader) map[string][]byte {
	iter, err := db.NewIter(nil)
	if err != nil {
		t.Fatal(err)
	}
	defer iter.Close()
	records := map[string][]byte{}
	for iter.First(); iter.Valid(); iter.Next() {
		records[string(iter.Key())] = bytes.Clone(iter.Value())
	}
	return records
}

// The engine's checksums are right in all these cases, as after a bug in it or a bit flipped in memory.
func TestAnyRecordThatIsMissingChangedOrOutOfPlaceIsNoticed(t *testing.T) {
	s := openTest(t, vfs.NewMem())
	defer s.Close()
	fresh := recordsOf(t, s.db)
	if err := s.Write(storeAtSlot5); err != nil {
		t.Fatal(err)
	}
	whole := recordsOf(t, s.db)
	loadFrom := func(records map[string][]byte) error {
		b := s.db.NewIndexedBatch()
		defer b.Close()
		err := b.DeleteRange([]byte{0}, []byte{255}, nil)
		for key, value := range records {
			err = errors.Join(err, b.Set([]byte(key), value, nil))
		}
		return errors.Join(err, errorOf(load("file", b, s.codec)))
	}
	refuse := func(what string, records map[string][]byte) {
		t.Helper()
		if err := loadFrom(records); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: %v", what, err)
		}
	}
	// sealed returns whole with another record that has the right checksum.
	sealed := func(key, value []byte) map[string][]byte {
		value = bytes.Clone(value)
		s.codec.putChecksum(key, value)
		return with(whole, string(key), value)
	}
	if err := errors.Join(loadFrom(fresh), loadFrom(whole)); err != nil {
		t.Fatal(err)
	}
	for key := range fresh {
		refuse("a new store without "+key, without(fresh, key))
	}
	for _, key := range slices.Sorted(maps.Keys(whole)) {
		value := whole[key]
		if key != string(keyMembership) { // which a store need not have
			refuse(fmt.Sprintf("without %q", key), without(whole, key))
		}
		refuse(fmt.Sprintf("%q with a longer key", key), without(sealed([]byte(key+"\x00"), value), key))
		for at := range value {
			changed := bytes.Clone(value)
			changed[at]++
			refuse(fmt.Sprintf("byte %d of %q", at, key), with(whole, key, changed))
			refuse(fmt.Sprintf("%q cut at %d", key, at), with(whole, key, value[:at]))
			if opaque := key == string(keyIdent) || key == string(keyMembership); !opaque && at >= valueHeaderLen {
				refuse(fmt.Sprintf("%q cut at %d and sealed", key, at), sealed([]byte(key), value[:at]))
			}
		}
	}
	for _, key := range [][]byte{keyState, keySnap, chunkKey(2, 1)} {
		refuse(fmt.Sprintf("%q with a longer value", key), sealed(key, append(bytes.Clone(whole[string(key)]), 0)))
	}
	emptyChunk, entry := make([]byte, valueHeaderLen), whole[string(entryKey(4))]
	refuse("a chunk of an older snapshot", sealed(chunkKey(1, 0), emptyChunk))
	refuse("a chunk too many", sealed(chunkKey(2, 2), emptyChunk))
	refuse("a chunk under a later index", without(sealed(chunkKey(2, 2), whole[string(chunkKey(2, 1))]), string(chunkKey(2, 1))))
	refuse("an entry below the snapshot", sealed(entryKey(3), entry))
	refuse("an entry beyond the end", sealed(entryKey(6), entry))
	for _, gen := range []uint64{0, 1, 3} {
		value := make([]byte, stateLen)
		s.codec.putState(value, state{batch: 2, last: 5, gen: gen})
		refuse(fmt.Sprint("the state of snapshot ", gen), with(whole, string(keyState), value))
		if gen != 0 {
			s.codec.putState(value, state{batch: 2, gen: gen})
			refuse(fmt.Sprint("only the state of snapshot ", gen), with(fresh, string(keyState), value))
		}
	}
}

func TestAChunkIsCheckedEachTimeItIsRead(t *testing.T) {
	s := openTest(t, vfs.NewMem())
	defer s.Close()
	if err := s.Write([]consensus.Write{chunkOf(1, 0, []byte("a"))}); err != nil {
		t.Fatal(err)
	}
	if err := s.db.Set(chunkKey(1, 1), recordsOf(t, s.db)[string(chunkKey(1, 0))], nil); err != nil {
		t.Fatal(err)
	}
	if data, err := s.ReadChunk(1, 1); !errors.Is(err, ErrDamaged) {
		t.Errorf("got %q, %v", data, err)
	}
}
