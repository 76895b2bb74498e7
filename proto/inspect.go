package proto

import "encoding/binary"

// OpInspect asks who holds a key, and has no effect. A server accepts it if its challenge says so.
const OpInspect Op = 'I'

// ReplyInspected answers OpInspect.
const ReplyInspected byte = 'I'

// ObstacleNone is the state of a key that has neither holders nor waiters. Only an Inspection has it.
const ObstacleNone Obstacle = 0

// Inspection is what an I frame says about its key. Its Obstacle is the state of the key: what an
// exclusive try would have met, or ObstacleDenied if the secret has no right to read. A client must
// take a state that it does not know for ObstacleHeld if there are holders.
type Inspection struct {
	Refusal
	Waiters uint32 // how many wait for the key
}

// ParseInspectRequest is ParseDetailedRequest for a server that also accepts I.
func ParseInspectRequest(b []byte, r *Request) (n int, reason Reason) {
	return parseExtendedRequest(b, r, levelInspect)
}

// AppendInspect asks who holds key. The answer echoes request.
func AppendInspect(b []byte, request uint64, key []byte) []byte {
	b = binary.BigEndian.AppendUint64(append(b, byte(OpInspect)), request)
	return finishRequest(b, inspectHeaderBytes, key)
}

// AppendInspected appends an I frame of at most RefusedMaxBytes. An address or a note that the
// frame can't carry is left out.
func AppendInspected(b []byte, request uint64, key []byte, found *Inspection) []byte {
	b = found.appendHeader(append(b, ReplyInspected), request)
	b = binary.BigEndian.AppendUint32(b, found.Waiters)
	return found.appendText(b, inspectedHeaderBytes, key)
}

// ParseInspectReply is ParseDetailedReply for a client that also sends I. For an I frame, r.Owner is
// the request number, r.Text is the key, and found has the rest. An H frame sets only found.Refusal,
// and other frames leave found alone.
func ParseInspectReply(b []byte, r *Reply, found *Inspection) (n int, ok bool) {
	if len(b) == 0 || b[0] != ReplyInspected {
		return ParseDetailedReply(b, r, &found.Refusal)
	}
	if n, ok = found.parse(b, inspectedHeaderBytes, r); n > 0 {
		found.Waiters = binary.BigEndian.Uint32(b[opcodeBytes+refusedHeaderBytes:])
	}
	return n, ok
}
