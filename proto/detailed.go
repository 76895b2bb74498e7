package proto

import (
	"bytes"
	"encoding/binary"
)

// The detailed requests. A server accepts them if its challenge says so.
const (
	// OpAcquireDetailed is OpAcquireExtended, but its refusal says why: see Refusal.
	OpAcquireDetailed Op = 'X'
	// OpReleaseLater is a release that takes effect after a delay.
	OpReleaseLater Op = 'D'
)

// ReplyRefused takes the place of ReplyTimedOut for an X frame, if the server can say why.
const ReplyRefused byte = 'H'

// Obstacle is what kept an acquire from its key. A client must take one that it does not
// know for a plain ReplyTimedOut.
type Obstacle uint8

const (
	// ObstacleHeld: the key has a holder.
	ObstacleHeld Obstacle = 1 + iota
	// ObstacleDone: the holder has finished, and has asked for a release after a delay.
	ObstacleDone
	// ObstacleReserved: nobody is in the way except earlier waiters.
	ObstacleReserved
	// ObstacleDenied: the client's secret has no right to lock the key.
	ObstacleDenied
	// ObstacleWaitingPeriod: the servers may have forgotten locks, and grant nothing until those
	// must have ended. RemainingMillis is the time until then. Note may say why, as in "after an outage".
	ObstacleWaitingPeriod
)

// Refusal is what an H frame says about its key. The fields after Holders describe one of
// the holders. After parsing, its slices alias the buffer.
type Refusal struct {
	Obstacle        Obstacle
	Holders         uint32 // how many hold the key
	HeldMillis      uint64 // since the grant
	RemainingMillis uint32 // until the end of the lease
	Address         []byte // nil if unknown
	Note            []byte // nil if absent
}

// unknownAddress stands for a missing address in an H frame, so that a note can follow.
const unknownAddress = "-"

// ParseDetailedRequest is ParseExtendedRequest for a server that also accepts X and D.
func ParseDetailedRequest(b []byte, r *Request) (n int, reason Reason) {
	return parseExtendedRequest(b, r, levelDetailed)
}

// AppendAcquireDetailed is AppendAcquireExtended for an X frame.
func AppendAcquireDetailed(b []byte, r *Request) []byte {
	return appendAcquireExtended(b, OpAcquireDetailed, r)
}

// AppendReleaseLater ends the grant of token delayMillis after the server has decided this
// request. It is answered like a release.
func AppendReleaseLater(b []byte, token uint64, delayMillis uint32, key []byte) []byte {
	b = binary.BigEndian.AppendUint64(append(b, byte(OpReleaseLater)), token)
	b = binary.BigEndian.AppendUint32(b, delayMillis)
	return finishRequest(b, releaseLaterHeaderBytes, key)
}

// AppendRefused appends an H frame of at most RefusedMaxBytes. key is the one that was in the
// way. An address or a note that the frame can't carry is left out.
func AppendRefused(b []byte, request uint64, key []byte, why *Refusal) []byte {
	return why.appendText(why.appendHeader(append(b, ReplyRefused), request), refusedHeaderBytes, key)
}

// appendHeader appends the header of an H frame, with which that of an I frame begins.
func (why *Refusal) appendHeader(b []byte, request uint64) []byte {
	b = binary.BigEndian.AppendUint64(b, request)
	b = binary.BigEndian.AppendUint32(append(b, byte(why.Obstacle)), why.Holders)
	b = binary.BigEndian.AppendUint64(b, why.HeldMillis)
	return binary.BigEndian.AppendUint32(b, why.RemainingMillis)
}

// appendText ends an H or I frame.
func (why *Refusal) appendText(b []byte, headerBytes int, key []byte) []byte {
	start := len(b)
	b = append(b, key...)
	hasNote := validNote(why.Note)
	if validText(why.Address, TextMaxBytes) {
		b = append(append(b, ' '), why.Address...)
	} else if hasNote {
		b = append(append(b, ' '), unknownAddress...)
	}
	if hasNote {
		b = append(append(b, ' '), why.Note...)
	}
	return finish(b, start, RefusedMaxBytes-opcodeBytes-headerBytes-newlineBytes)
}

// ParseDetailedReply is ParseReply for a client that sends X. For an H frame, r.Owner is the
// request number, r.Text is the key that was in the way, and why has the rest. Other frames
// leave why alone. An invalid address or note is dropped; it does not invalidate its frame.
func ParseDetailedReply(b []byte, r *Reply, why *Refusal) (n int, ok bool) {
	if len(b) == 0 || b[0] != ReplyRefused {
		return ParseReply(b, r)
	}
	return why.parse(b, refusedHeaderBytes, r)
}

// parse reads what H and I frames have in common.
func (why *Refusal) parse(b []byte, headerBytes int, r *Reply) (n int, ok bool) {
	t, n, broken := text(b, headerBytes, RefusedMaxBytes-newlineBytes)
	if n == 0 {
		return 0, !broken
	}
	key, rest, _ := bytes.Cut(t, space)
	address, note, _ := bytes.Cut(rest, space)
	header := b[opcodeBytes:]
	*r = Reply{Op: b[0], Owner: binary.BigEndian.Uint64(header), Text: key[:len(key):len(key)]}
	*why = Refusal{
		Obstacle:        Obstacle(header[8]),
		Holders:         binary.BigEndian.Uint32(header[9:]),
		HeldMillis:      binary.BigEndian.Uint64(header[13:]),
		RemainingMillis: binary.BigEndian.Uint32(header[21:]),
	}
	if validText(address, TextMaxBytes) && string(address) != unknownAddress {
		why.Address = address[:len(address):len(address)]
	}
	if validNote(note) {
		why.Note = note
	}
	return n, ValidKey(key)
}
