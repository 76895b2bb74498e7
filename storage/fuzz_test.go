package storage

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/vfs"

	"ticketing/consensus"
	"ticketing/test/kit/fuzzseed"
)

// FuzzTextFiles: a file is either exactly what we would write, or refused as corrupt or newer.
func FuzzTextFiles(f *testing.F) {
	for _, text := range slices.Concat(fuzzseed.StoreFiles(f, identityFile), fuzzseed.StoreFiles(f, watermarkFile)) {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		lines, _, _ := bytes.Cut(text, []byte("check: "))
		for _, text := range [][]byte{text, appendCheck(bytes.Clone(lines))} { // the fuzzer cannot guess a checksum
			check := func(err error, rewritten []byte) {
				if err == nil && !bytes.Equal(rewritten, text) || err != nil && !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrNewer) {
					t.Errorf("%q was read as %q, %v", text, rewritten, err)
				}
			}
			id, err := parseIdentity(identityFile, text)
			check(err, identityText(id))
			w, err := parseWatermark(watermarkFile, text)
			check(err, watermarkText(w))
		}
	})
}

// FuzzStoredValues: what is accepted is written back byte for byte, and no other store accepts it.
func FuzzStoredValues(f *testing.F) {
	for _, log := range fuzzseed.StoreFiles(f, "*.log") {
		if _, rest, found := bytes.Cut(log, keyState); found && len(rest) > stateLen {
			f.Add(keyState, rest[1+valueHeaderLen:1+stateLen])
		}
	}
	f.Add(keySnap, make([]byte, snapLen-valueHeaderLen))
	f.Add(entryKey(7), make([]byte, entryHeadLen))
	f.Add(chunkKey(1, 2), []byte("chunk"))
	codec, other := newRecordCodec(ID{1}), newRecordCodec(ID{2})
	f.Fuzz(func(t *testing.T, key, body []byte) {
		value := append(make([]byte, valueHeaderLen), body...)
		codec.putChecksum(key, value)
		rewritten, newKey := make([]byte, len(value)), make([]byte, len(key))
		same := func(what string) {
			if !bytes.Equal(rewritten, value) {
				t.Errorf("the %s %x under %q is written back as %x", what, value, key, rewritten)
			}
		}
		if s, ok := codec.parseState(value); ok {
			codec.putState(rewritten, s)
			same("state")
		}
		if m, ok := codec.parseSnap(value); ok {
			codec.putSnap(rewritten, &m)
			same("snapshot")
		}
		if e, ok := codec.parseEntry(key, value); ok && bytes.HasPrefix(key, []byte(prefixEntry)) {
			codec.putEntry(newKey, rewritten, &e)
			same("entry")
		}
		if data, ok := codec.parseChunk(key, value); ok && bytes.HasPrefix(key, []byte(prefixChunk)) {
			gen, index := chunkOfKey(key)
			codec.putChunk(newKey, rewritten, &consensus.Chunk{Gen: gen, Index: index, Data: data})
			same("chunk")
		}
		if _, ok := other.verifyChecksum(key, value); ok {
			t.Errorf("another store accepts %x under %q", value, key)
		}
	})
}

// FuzzScan: up to the first damage, scan sees the records that the engine's own reader sees.
// If it sees more, it reports a gap.
func FuzzScan(f *testing.F) {
	const logNumber = 33 // of the recorded members' log
	for _, file := range fuzzseed.StoreFiles(f, "MANIFEST-*") {
		f.Add(file, false)
	}
	for _, file := range fuzzseed.StoreFiles(f, "000033.log") {
		f.Add(file, true)
	}
	f.Fuzz(func(t *testing.T, data []byte, isLog bool) {
		engine, number := record.NewReader(bytes.NewReader(data), 0), uint32(0)
		if isLog {
			engine, number = record.NewReader(bytes.NewReader(data), logNumber), logNumber
		}
		var ours [][]byte
		fsys := vfs.NewMem()
		if err := writeTextFile(fsys, "file", data); err != nil {
			t.Fatal(err)
		}
		result, err := scan(fsys, "file", number, func(head []byte) { ours = append(ours, bytes.Clone(head)) })
		if err != nil || result.records != len(ours) {
			t.Fatalf("%+v, %v, but %d records were reported", result, err, len(ours))
		}
		theirs := headsOf(engine)
		n := min(len(ours), len(theirs))
		if result.suspect < 0 && len(ours) < len(theirs) || result.gapAt < 0 && (len(ours) > n || !slices.EqualFunc(ours[:n], theirs[:n], bytes.Equal)) {
			t.Errorf("scan finds %+v:\n%x\nthe engine finds\n%x", result, ours, theirs)
		}
	})
}

func headsOf(engine *record.Reader) (heads [][]byte) {
	for {
		r, err := engine.Next()
		if err != nil {
			return heads
		}
		whole, err := io.ReadAll(r)
		if err != nil {
			return heads
		}
		heads = append(heads, whole[:min(len(whole), scanHeadBytes)])
	}
}
