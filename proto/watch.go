package proto

import "encoding/binary"

// OpWatch asks for the state of a key once that differs from what the client has seen, and has no effect. A server
// accepts it if its challenge says so.
const OpWatch Op = 'F'

// ReplyWatched answers OpWatch.
const ReplyWatched byte = 'F'

// WatchWaitMillis is how long a server lets a watch wait at most. It then answers with the unchanged state.
const WatchWaitMillis = 10_000

// The states that only a watch has.
const (
	// ObstacleBusy answers a watch for which the server has no room.
	ObstacleBusy Obstacle = ObstacleNothingHeld + 1
	// ObstacleUnseen is the state in a request whose client has seen nothing. No answer has it.
	ObstacleUnseen Obstacle = 255
)

// Seen is what a watch compares. Tokens only rise, so equal values mean equal holders.
type Seen struct {
	State   Obstacle
	Holders uint32
	Token   uint64 // the highest among the holders, or 0
}

// WatchRequest is a parsed OpWatch frame.
type WatchRequest struct {
	Number uint64 // for the answer to echo
	Seen   Seen
	Key    []byte // it aliases the buffer that it was parsed from
}

// AppendWatch appends an OpWatch frame.
func AppendWatch(b []byte, r WatchRequest) []byte {
	b = binary.BigEndian.AppendUint64(append(b, byte(OpWatch)), r.Number)
	b = binary.BigEndian.AppendUint32(append(b, byte(r.Seen.State)), r.Seen.Holders)
	b = binary.BigEndian.AppendUint64(b, r.Seen.Token)
	return finishRequest(b, watchHeaderBytes, r.Key)
}

// ParseWatchRequest is ParseRequest for which every opcode but OpWatch is unknown.
func ParseWatchRequest(b []byte, r *WatchRequest) (n int, reason Reason) {
	if len(b) == 0 {
		return 0, ""
	}
	key, n, broken := text(b, watchHeaderBytes, LineMaxBytes)
	switch {
	case Op(b[0]) != OpWatch, broken:
		return 0, BadFrame
	case n == 0:
		return 0, ""
	case !ValidKey(key):
		return n, BadKey
	}
	header := b[opcodeBytes:]
	*r = WatchRequest{Number: binary.BigEndian.Uint64(header), Key: key, Seen: Seen{
		State: Obstacle(header[8]), Holders: binary.BigEndian.Uint32(header[9:]), Token: binary.BigEndian.Uint64(header[13:]),
	}}
	return n, ""
}

// AppendWatched appends a ReplyWatched frame of at most RefusedMaxBytes. The Obstacle of found is the state of the key.
// Its other fields describe the newest holder, which has token. An address or a note that the frame can't carry is left out.
func AppendWatched(b []byte, request, token uint64, key []byte, found *Refusal) []byte {
	b = binary.BigEndian.AppendUint64(found.appendHeader(append(b, ReplyWatched), request), token)
	return found.appendText(b, watchedHeaderBytes, key)
}

// ParseWatchReply is ParseStampReply for a client that also sends F. For an F frame, r.Owner is the request number,
// r.Token is the newest holder's token, r.Text is the key, and found.Refusal has the rest.
func ParseWatchReply(b []byte, r *Reply, found *Inspection, receipt *Receipt) (n int, ok bool) {
	if len(b) == 0 || b[0] != ReplyWatched {
		return ParseStampReply(b, r, found, receipt)
	}
	if n, ok = found.parse(b, watchedHeaderBytes, r); n > 0 {
		r.Token = binary.BigEndian.Uint64(b[opcodeBytes+refusedHeaderBytes:])
	}
	return n, ok
}
