package proto

import "encoding/binary"

// A stamp is the server's log time when a job arrived. Queues are ordered by it, so a job that gives the same stamp
// in all its acquires keeps its position. A server accepts these requests if its challenge says so.
const (
	// OpAskTime asks for the log time, and has no effect. It needs no right to any key.
	OpAskTime Op = 'C'
	// OpAcquireStamped is OpAcquireJob with a stamp. AppendAcquireJob writes it.
	OpAcquireStamped Op = 'V'
)

// ReplyTime answers OpAskTime.
const ReplyTime byte = 'C'

// ParseStampRequest is ParseJobRequest for a server that also accepts C and V. It gives BadKey for a C that has a text.
func ParseStampRequest(b []byte, r *Request) (n int, reason Reason) {
	return parseExtendedRequest(b, r, levelStamps)
}

// parseAskTime reads the C frame at the front of b.
func parseAskTime(b []byte, r *Request) (n int, reason Reason) {
	t, n, broken := text(b, askTimeHeaderBytes, LineMaxBytes)
	*r = Request{Op: OpAskTime}
	switch {
	case broken:
		return 0, BadFrame
	case len(t) > 0:
		return n, BadKey
	case n > 0:
		r.Owner = binary.BigEndian.Uint64(b[opcodeBytes:])
	}
	return n, ""
}

// AppendAskTime asks for the log time. The answer echoes request.
func AppendAskTime(b []byte, request uint64) []byte {
	return append(binary.BigEndian.AppendUint64(append(b, byte(OpAskTime)), request), newline)
}

// AppendTime appends the answer to OpAskTime. logTime is never 0.
func AppendTime(b []byte, request, logTime uint64) []byte {
	b = binary.BigEndian.AppendUint64(append(b, ReplyTime), request)
	return append(binary.BigEndian.AppendUint64(b, logTime), newline)
}

// ParseStampReply is ParseJobReply for a client that also sends C. For a C frame, r.Owner is the request number, and
// r.Token is the log time.
func ParseStampReply(b []byte, r *Reply, found *Inspection, receipt *Receipt) (n int, ok bool) {
	if len(b) == 0 || b[0] != ReplyTime {
		return ParseJobReply(b, r, found, receipt)
	}
	_, n, broken := text(b, timeHeaderBytes, opcodeBytes+timeHeaderBytes)
	if n == 0 {
		return 0, !broken
	}
	header := b[opcodeBytes:]
	*r = Reply{Op: ReplyTime, Owner: binary.BigEndian.Uint64(header), Token: binary.BigEndian.Uint64(header[8:])}
	return n, r.Token != 0
}
