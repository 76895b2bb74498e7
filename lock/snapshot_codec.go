package lock

import "encoding/binary"

// A snapshot is one header, the grants, the waiters; integers big-endian:
//
//	S version:4 now:8 settings:25 last-token:8 arrivals:8 holds:8 waiters:8 digest:8
//	H token:8 owner:8 granted:8 deadline:8 tied-to:8 length:1 key
//	W arrival:8 conn:8 owner:8 deadline:8 lease:2 length:1 key
//	h token:8 owner:8 granted:8 deadline:8 tied-to:8 keys
//	w arrival:8 conn:8 owner:8 deadline:8 lease:2 keys
//
// h is a held set, w a waiting one, and keys are as in a batch. Sets have come
// with version 2; the rest is as version 1 wrote it.
//
// A record is never cut by the end of a chunk.
const (
	recordHeader = 'S'
	recordHold   = 'H'
	recordWaiter = 'W'
	recordSet    = 'h'
	recordParty  = 'w'
)

const (
	headerLen      = 1 + 4 + 8 + settingsLen + 5*8
	holdLengthAt   = 1 + 5*8
	waiterLengthAt = 1 + 4*8 + 2
	recordMax      = holdLengthAt + 1 + SetMax*(1+KeyMax) // no record is longer
)

const (
	_ = uint(recordMax - headerLen)
	_ = uint(holdLengthAt - waiterLengthAt)
)

func (t *Table) appendHeader(b []byte) []byte {
	b = append(b, recordHeader)
	b = binary.BigEndian.AppendUint32(b, max(t.settings.Version, BaseVersion)) // not Version: older programs must read it
	b = binary.BigEndian.AppendUint64(b, uint64(t.now))
	b = AppendSettings(b, t.settings)
	b = binary.BigEndian.AppendUint64(b, t.lastToken)
	b = binary.BigEndian.AppendUint64(b, t.arrivals)
	b = binary.BigEndian.AppendUint64(b, uint64(t.grantCount()))
	b = binary.BigEndian.AppendUint64(b, uint64(t.acquiresWaiting()))
	return binary.BigEndian.AppendUint64(b, t.Digest())
}

func (t *Table) appendHold(b []byte, ref uint32) []byte {
	h, term := t.holds.at(ref), t.term(ref)
	kind := byte(recordHold)
	if h.place&ofSet != 0 {
		kind = recordSet
	}
	b = append(b, kind)
	b = binary.BigEndian.AppendUint64(b, term.tie)
	b = binary.BigEndian.AppendUint64(b, h.owner)
	b = binary.BigEndian.AppendUint64(b, uint64(h.granted))
	b = binary.BigEndian.AppendUint64(b, term.rank)
	b = binary.BigEndian.AppendUint64(b, uint64(t.tiedTo(ref)))
	if h.place&ofSet == 0 {
		return appendKey(b, t.keys.get(h.key))
	}
	s := t.setAt(h.place)
	b = append(b, byte(s.count))
	for _, hold := range s.holds[:s.count] {
		b = appendKey(b, t.keyOf(hold))
	}
	return b
}

func (t *Table) appendWaiter(b []byte, ref uint32) []byte {
	w := t.waiters.at(ref)
	kind := byte(recordWaiter)
	if w.ofSet {
		kind = recordParty
	}
	b = append(b, kind)
	b = binary.BigEndian.AppendUint64(b, w.arrival)
	b = binary.BigEndian.AppendUint64(b, uint64(t.conns.at(w.conn).conn))
	b = binary.BigEndian.AppendUint64(b, w.owner)
	b = binary.BigEndian.AppendUint64(b, uint64(w.deadline))
	b = binary.BigEndian.AppendUint16(b, w.lease)
	if !w.ofSet {
		return appendKey(b, t.keyOf(w.hold))
	}
	p := t.parties.at(w.place)
	b = append(b, byte(p.count))
	for _, place := range p.places[:p.count] {
		b = appendKey(b, t.keyOf(t.waiters.at(place).hold))
	}
	return b
}
