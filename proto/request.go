package proto

import "encoding/binary"

// Op is the opcode of a request.
type Op byte

const (
	OpAcquire Op = 'A'
	OpRelease Op = 'R'
	OpKeep    Op = 'K'
)

// Request is one parsed request. Its slices alias the buffer it was parsed from. X and S have
// the fields of Q, and V has those of S.
type Request struct {
	Op    Op     // 0 for a keep-alive
	Wait  uint16 // A: seconds
	Lease uint16 // A K: seconds, never 0
	Owner uint64 // A: the owner; Q W I U O C: the request number
	Token uint64 // R K P D
	Key   []byte // valid (see ValidKey); Q U O: the first key

	WaitMillis  uint32 // Q
	LeaseMillis uint32 // Q P U: at least LeaseMinMillis
	Limit       uint16 // Q: the most holders of each key; 0 stands for 65,535
	Try         uint16 // Q: how often the request was sent before
	DelayMillis uint32 // D
	Keys        []byte // Q U O: all keys in ascending order, separated by spaces
	Note        []byte // Q: nil if absent or invalid

	HolderID []byte // S U O: has the form of a key (see KeyFor); nil if an S has none
	Take     uint8  // S: how many of its keys it wants

	Stamp uint64 // V: the log time when its job arrived; 0 is none
}

// ParseRequest reads the first frame of b into r, and returns the bytes to consume. If the
// frame is incomplete, n is 0, there is no reason, and r is undefined. A keep-alive gives
// r.Op = 0. Q, P, W, X, D, I, S, U, O, C and V count as unknown opcodes.
//
// BadFrame, with n = 0, means that the stream is unusable: an opcode is unknown, or there
// is no newline within LineMaxBytes.
//
// BadKey or BadLease, in this order, means that the frame must be skipped. Only r.Op is set.
func ParseRequest(b []byte, r *Request) (n int, reason Reason) {
	if len(b) == 0 {
		return 0, ""
	}
	op := Op(b[0])
	headerBytes := 0
	switch op {
	case OpAcquire:
		headerBytes = acquireHeaderBytes
	case OpRelease:
		headerBytes = releaseHeaderBytes
	case OpKeep:
		headerBytes = keepHeaderBytes
	case newline:
		*r = Request{}
		return newlineBytes, ""
	default:
		return 0, BadFrame
	}
	*r = Request{Op: op}
	start := opcodeBytes + headerBytes
	key := usualKey(b[min(start, len(b)):])
	if len(key) == 0 {
		var broken bool
		switch key, n, broken = text(b, headerBytes, LineMaxBytes); {
		case broken:
			return 0, BadFrame
		case n == 0:
			return 0, ""
		case !ValidKey(key):
			return n, BadKey
		}
	}
	return start + len(key) + newlineBytes, r.set(op, b[opcodeBytes:start], key)
}

// set fills r from a complete frame with a valid key, and validates the rest.
func (r *Request) set(op Op, header, key []byte) Reason {
	switch op {
	case OpAcquire:
		r.Wait = binary.BigEndian.Uint16(header)
		r.Lease = binary.BigEndian.Uint16(header[2:])
		r.Owner = binary.BigEndian.Uint64(header[4:])
	case OpRelease:
		r.Token = binary.BigEndian.Uint64(header)
	case OpKeep:
		r.Token = binary.BigEndian.Uint64(header)
		r.Lease = binary.BigEndian.Uint16(header[8:])
	}
	if r.Lease == 0 && op != OpRelease {
		*r = Request{Op: op}
		return BadLease
	}
	r.Key = key
	return ""
}

// Each function below appends one request. The caller must validate key and lease, since
// the server's E frame can't be matched to a request. A newline in the key, or a frame
// above LineMaxBytes, would corrupt the stream and panics.

// AppendAcquire requests key; wait and lease are in seconds.
func AppendAcquire(b []byte, wait, lease uint16, owner uint64, key []byte) []byte {
	b = append(b, byte(OpAcquire))
	b = binary.BigEndian.AppendUint16(b, wait)
	b = binary.BigEndian.AppendUint16(b, lease)
	b = binary.BigEndian.AppendUint64(b, owner)
	return finishRequest(b, acquireHeaderBytes, key)
}

// AppendRelease releases key, which was granted with token.
func AppendRelease(b []byte, token uint64, key []byte) []byte {
	b = append(b, byte(OpRelease))
	b = binary.BigEndian.AppendUint64(b, token)
	return finishRequest(b, releaseHeaderBytes, key)
}

// AppendKeep renews the grant of token until at least lease seconds from now.
func AppendKeep(b []byte, token uint64, lease uint16, key []byte) []byte {
	b = append(b, byte(OpKeep))
	b = binary.BigEndian.AppendUint64(b, token)
	b = binary.BigEndian.AppendUint16(b, lease)
	return finishRequest(b, keepHeaderBytes, key)
}

func finishRequest(b []byte, headerBytes int, key []byte) []byte {
	return finishWithKey(b, key, LineMaxBytes-opcodeBytes-headerBytes)
}
