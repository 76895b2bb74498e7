package storage

import (
	"encoding/binary"
	"hash/crc32"

	"golang.org/x/crypto/cryptobyte"

	"ticketing/consensus"
)

// Every key and value in the engine. Integers are big-endian and of fixed
// width, so keys sort as their numbers do.
//
//	key                          value, after its header
//	m/ident                      the identity file's text (textfiles.go)
//	m/state                      batch(8) promised(9) commit(8) last(8) gen(8)
//	m/snap                       gen(8) slot(8) mark(9) now(8) chunks(4) bytes(8), and the member list if there is one
//	m/roster                     what the log's core knows of its members
//	l/ slot(8)                   ballot(9) origin(9) stamp(8) kind(1) payload
//	s/ gen(8) index(4)           the chunk
//
// A ballot is round(8) node(1). The header of each value:
//
//	+------------+---------+
//	| version(1) | crc(4)  |
//	+------------+---------+
//
// crc is CRC-32C over the store's id, the key, the version and the rest of the
// value: a record of another store, or one that ended up under another key,
// does not pass. It comes on top of the engine's own checksums, which end
// where a block has been read, and which anybody can compute: bytes that a
// client chose never pass for a record of ours (see scan.go).
//
// m/state is part of every batch. batch counts them from 1 and never starts
// again: a batch that is missing is a number that is missing. last is the log's
// last slot (or the snapshot's, where the log is empty), gen the generation
// of the active snapshot (0 for none).
var (
	keyIdent      = []byte("m/ident")
	keyMembership = []byte("m/roster")
	keyState      = []byte("m/state")
	keySnap       = []byte("m/snap")
)

const (
	valueVersion = 1

	prefixEntry    = "l/"
	prefixMetadata = "m/"
	prefixChunk    = "s/"
	// prefixChunkEnd is above all keys of chunks.
	prefixChunkEnd = "s0"

	entryKeyLen = len(prefixEntry) + 8
	chunkKeyLen = len(prefixChunk) + 8 + 4

	valueHeaderLen = 1 + 4
	ballotLen      = 8 + 1
	stateLen       = valueHeaderLen + 8 + ballotLen + 8 + 8 + 8
	snapLen        = valueHeaderLen + 8 + 8 + ballotLen + 8 + 4 + 8
	entryHeadLen   = valueHeaderLen + 2*ballotLen + 8 + 1
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func putEntryKey(key []byte, s consensus.Slot) {
	copy(key, prefixEntry)
	binary.BigEndian.PutUint64(key[len(prefixEntry):], uint64(s))
}

func entryKey(s consensus.Slot) []byte {
	key := make([]byte, entryKeyLen)
	putEntryKey(key, s)
	return key
}

func putChunkKey(key []byte, gen uint64, index uint32) {
	copy(key, prefixChunk)
	binary.BigEndian.PutUint64(key[len(prefixChunk):], gen)
	binary.BigEndian.PutUint32(key[len(prefixChunk)+8:], index)
}

func chunkKey(gen uint64, index uint32) []byte {
	key := make([]byte, chunkKeyLen)
	putChunkKey(key, gen, index)
	return key
}

func chunkOfKey(key []byte) (gen uint64, index uint32) {
	key = key[len(prefixChunk):]
	return binary.BigEndian.Uint64(key), binary.BigEndian.Uint32(key[8:])
}

// recordCodec is CRC-32C of the store's id: what all checksums of a store begin with.
type recordCodec uint32

func newRecordCodec(id ID) recordCodec { return recordCodec(crc32.Checksum(id[:], castagnoli)) }

// putChecksum writes the header of value, whose body is in place.
func (c recordCodec) putChecksum(key, value []byte) {
	value[0] = valueVersion
	binary.BigEndian.PutUint32(value[1:], c.checksum(key, value))
}

// verifyChecksum returns the body of value, if value is intact and belongs to key.
func (c recordCodec) verifyChecksum(key, value []byte) (body cryptobyte.String, ok bool) {
	var version uint8
	var sum uint32
	body = value
	ok = body.ReadUint8(&version) && version == valueVersion && body.ReadUint32(&sum) && sum == c.checksum(key, value)
	return body, ok
}

func (c recordCodec) checksum(key, value []byte) uint32 {
	sum := crc32.Update(uint32(c), castagnoli, key)
	sum = crc32.Update(sum, castagnoli, value[:1])
	return crc32.Update(sum, castagnoli, value[valueHeaderLen:])
}

func appendBallot(dst []byte, b consensus.Ballot) []byte {
	dst = binary.BigEndian.AppendUint64(dst, b.Round)
	return append(dst, byte(b.Node))
}

func readBallot(r *cryptobyte.String, b *consensus.Ballot) bool {
	return r.ReadUint64(&b.Round) && r.ReadUint8((*uint8)(&b.Node))
}

// state is the value of m/state.
type state struct {
	batch    uint64
	promised consensus.Ballot
	commit   consensus.Slot
	last     consensus.Slot
	gen      uint64
}

func (c recordCodec) putState(value []byte, s state) {
	v := binary.BigEndian.AppendUint64(value[:valueHeaderLen], s.batch)
	v = appendBallot(v, s.promised)
	v = binary.BigEndian.AppendUint64(v, uint64(s.commit))
	v = binary.BigEndian.AppendUint64(v, uint64(s.last))
	binary.BigEndian.AppendUint64(v, s.gen)
	c.putChecksum(keyState, value)
}

func (c recordCodec) parseState(value []byte) (s state, ok bool) {
	r, ok := c.verifyChecksum(keyState, value)
	ok = ok && len(value) == stateLen && r.ReadUint64(&s.batch) && readBallot(&r, &s.promised) &&
		r.ReadUint64((*uint64)(&s.commit)) && r.ReadUint64((*uint64)(&s.last)) && r.ReadUint64(&s.gen)
	return s, ok
}

func (c recordCodec) putSnap(value []byte, m *consensus.SnapshotMeta) {
	v := binary.BigEndian.AppendUint64(value[:valueHeaderLen], m.Gen)
	v = binary.BigEndian.AppendUint64(v, uint64(m.Slot))
	v = appendBallot(v, m.LeaderBallot)
	v = binary.BigEndian.AppendUint64(v, uint64(m.Now))
	v = binary.BigEndian.AppendUint32(v, m.Chunks)
	binary.BigEndian.AppendUint64(v, m.Bytes)
	copy(value[snapLen:], m.List)
	c.putChecksum(keySnap, value)
}

func (c recordCodec) parseSnap(value []byte) (m consensus.SnapshotMeta, ok bool) {
	r, ok := c.verifyChecksum(keySnap, value)
	ok = ok && r.ReadUint64(&m.Gen) && r.ReadUint64((*uint64)(&m.Slot)) && readBallot(&r, &m.LeaderBallot) &&
		r.ReadUint64((*uint64)(&m.Now)) && r.ReadUint32(&m.Chunks) && r.ReadUint64(&m.Bytes)
	if ok && !r.Empty() {
		_, err := consensus.DecodeMemberList(r)
		m.List, ok = consensus.PackedList(r), err == nil
	}
	return m, ok
}

// putEntry fills key and value, which have the lengths entryKeyLen and
// entryHeadLen plus that of the payload.
func (c recordCodec) putEntry(key, value []byte, e *consensus.Entry) {
	putEntryKey(key, e.Slot)
	v := appendBallot(value[:valueHeaderLen], e.Ballot)
	v = appendBallot(v, e.Origin)
	v = binary.BigEndian.AppendUint64(v, uint64(e.Stamp))
	v = append(v, byte(e.Kind))
	copy(value[len(v):], e.Payload)
	c.putChecksum(key, value)
}

// parseEntry copies the payload out of value.
func (c recordCodec) parseEntry(key, value []byte) (e consensus.Entry, ok bool) {
	k := cryptobyte.String(key)
	r, ok := c.verifyChecksum(key, value)
	ok = ok && k.Skip(len(prefixEntry)) && k.ReadUint64((*uint64)(&e.Slot)) && k.Empty() &&
		readBallot(&r, &e.Ballot) && readBallot(&r, &e.Origin) &&
		r.ReadUint64((*uint64)(&e.Stamp)) && r.ReadUint8((*uint8)(&e.Kind))
	e.Payload = append([]byte(nil), r...)
	return e, ok
}

// putMembership fills value, which has the length valueHeaderLen plus that of the
// membership record.
func (c recordCodec) putMembership(value, membership []byte) {
	copy(value[valueHeaderLen:], membership)
	c.putChecksum(keyMembership, value)
}

// putChunk fills key and value, which have the lengths chunkKeyLen and
// valueHeaderLen plus that of the data.
func (c recordCodec) putChunk(key, value []byte, chunk *consensus.Chunk) {
	putChunkKey(key, chunk.Gen, chunk.Index)
	copy(value[valueHeaderLen:], chunk.Data)
	c.putChecksum(key, value)
}

// parseChunk copies the data out of value.
func (c recordCodec) parseChunk(key, value []byte) ([]byte, bool) {
	data, ok := c.verifyChecksum(key, value)
	return append([]byte(nil), data...), ok && len(key) == chunkKeyLen
}
