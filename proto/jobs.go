package proto

import (
	"bytes"
	"encoding/binary"
)

// The job requests bring pools and holder IDs. A server accepts them if its challenge says so.
const (
	// OpAcquireJob is OpAcquireDetailed, but it may take only some of its keys, and it may name its holder.
	OpAcquireJob Op = 'S'
	// OpRenewHolder renews the grant that a holder ID has at some keys.
	OpRenewHolder Op = 'U'
	// OpFindHolder is the first step of a release by holder ID. It ends the ID's waiters, and asks for the token of its grant.
	OpFindHolder Op = 'O'
)

// ReplyReceipt answers a job request that has got or found a grant.
const ReplyReceipt byte = 'G'

// The obstacles that only a job request meets.
const (
	// ObstacleSuperseded: a later acquire with the same holder ID has taken this waiter's position, or
	// a release by that ID has ended the wait. A client must not repeat the acquire.
	ObstacleSuperseded Obstacle = ObstacleWaitingPeriod + 1 + iota
	// ObstacleHolderConflict: the holder ID holds or waits for something else than the acquire asks for,
	// or a renewal or release has found several grants with it. Nothing has changed.
	ObstacleHolderConflict
	// ObstacleNothingHeld: the holder ID holds none of the keys of a renewal or release.
	ObstacleNothingHeld
)

// Receipt is what a G frame says about a grant, besides its token. After parsing, Keys aliases the buffer.
type Receipt struct {
	Keys            []byte // all keys of the grant in ascending order, separated by spaces
	RemainingMillis uint32 // until the end of the lease
	HasPlace        bool
	Place           uint16 // if HasPlace
	// Pinned says that a second call with the holder ID relies on the grant, so that no withdrawal ends it.
	// For an acquire it means that the holder has entered again.
	Pinned bool
}

// noPlace stands for a missing place in a G frame. All places are below it.
const noPlace = HoldersMax

// ParseJobRequest is ParseInspectRequest for a server that also accepts S, U and O. It also gives BadKey for
// an invalid holder ID, and for a take that does not fit the keys or the limit.
func ParseJobRequest(b []byte, r *Request) (n int, reason Reason) {
	return parseExtendedRequest(b, r, levelJobs)
}

// parseJobFrame reads the frame at the front of b, whose opcode is none of the older ones.
func parseJobFrame(b []byte, r *Request, accepted level) (n int, reason Reason) {
	op := Op(b[0])
	var headerBytes int
	switch {
	case op == OpAcquireJob:
		headerBytes = jobHeaderBytes
	case op == OpAcquireStamped && accepted >= levelStamps:
		headerBytes = stampedHeaderBytes
	case op == OpRenewHolder:
		headerBytes = renewHolderHeaderBytes
	case op == OpFindHolder:
		headerBytes = findHolderHeaderBytes
	default:
		return 0, BadFrame
	}
	t, n, broken := text(b, headerBytes, JobLineMaxBytes)
	if broken {
		return 0, BadFrame
	}
	if n == 0 {
		return 0, ""
	}
	*r = Request{Op: op}
	header := b[opcodeBytes : opcodeBytes+headerBytes]
	var valid bool
	if op == OpAcquireJob || op == OpAcquireStamped {
		valid = r.setJobAcquire(header, t)
	} else {
		valid = r.setHolderRequest(header, t)
	}
	switch {
	case !valid:
		reason = BadKey
	case op != OpFindHolder && r.LeaseMillis < LeaseMinMillis:
		reason = BadLease
	default:
		return n, ""
	}
	*r = Request{Op: op}
	return n, reason
}

// setJobAcquire fills r from an S or V frame, and reports whether all but its lease is valid.
func (r *Request) setJobAcquire(header, t []byte) bool {
	count := r.setAcquireHeader(header)
	r.Take = header[extendedHeaderBytes]
	if r.Op == OpAcquireStamped {
		r.Stamp = binary.BigEndian.Uint64(header[jobHeaderBytes:])
	}
	switch hasHolder := header[extendedHeaderBytes+1]; hasHolder {
	case 0:
	case 1:
		var ok bool
		if t, ok = r.cutHolderID(t); !ok {
			return false
		}
	default:
		return false
	}
	take := int(r.Take)
	if take < 1 || take > min(count, SetMaxKeys) {
		return false
	}
	if isPool := take < count; isPool && r.Limit != 1 {
		return false
	}
	return r.setKeysAndNote(count, PoolMaxKeys, t)
}

// setHolderRequest fills r from a U or O frame, and reports whether all but its lease is valid.
func (r *Request) setHolderRequest(header, t []byte) bool {
	r.Owner = binary.BigEndian.Uint64(header)
	if r.Op == OpRenewHolder {
		r.LeaseMillis = binary.BigEndian.Uint32(header[8:])
	}
	count := int(header[len(header)-1])
	keys, ok := r.cutHolderID(t)
	return ok && r.setKeysAndNote(count, PoolMaxKeys, keys) && len(r.Keys) == len(keys) // these frames have no note
}

// cutHolderID takes the first word of t as the holder ID, and returns the rest.
func (r *Request) cutHolderID(t []byte) (rest []byte, ok bool) {
	id, rest, _ := bytes.Cut(t, space)
	r.HolderID = id[:len(id):len(id)]
	return rest, ValidKey(id)
}

// AppendAcquireJob appends an S frame made of what AppendAcquireExtended takes from r, its Take and its HolderID.
// If r has a Stamp, it appends a V frame.
func AppendAcquireJob(b []byte, r *Request) []byte {
	op, headerBytes := OpAcquireJob, jobHeaderBytes
	if r.Stamp != 0 {
		op, headerBytes = OpAcquireStamped, stampedHeaderBytes
	}
	b = r.appendAcquireHeader(append(b, byte(op)))
	b = append(b, r.Take, byteOf(len(r.HolderID) > 0))
	if op == OpAcquireStamped {
		b = binary.BigEndian.AppendUint64(b, r.Stamp)
	}
	start := len(b)
	if len(r.HolderID) > 0 {
		b = append(append(b, r.HolderID...), ' ')
	}
	return finish(r.appendKeysAndNote(b), start, JobLineMaxBytes-opcodeBytes-headerBytes)
}

// AppendRenewHolder renews the grant that holderID has at any of keys, until at least leaseMillis from now. keys
// are in ascending order, and separated by spaces. The answer echoes request.
func AppendRenewHolder(b []byte, request uint64, leaseMillis uint32, holderID, keys []byte) []byte {
	b = binary.BigEndian.AppendUint64(append(b, byte(OpRenewHolder)), request)
	b = binary.BigEndian.AppendUint32(b, leaseMillis)
	return finishHolderRequest(b, renewHolderHeaderBytes, holderID, keys)
}

// AppendFindHolder begins the release of what holderID has at any of keys, which are as for AppendRenewHolder.
func AppendFindHolder(b []byte, request uint64, holderID, keys []byte) []byte {
	b = binary.BigEndian.AppendUint64(append(b, byte(OpFindHolder)), request)
	return finishHolderRequest(b, findHolderHeaderBytes, holderID, keys)
}

func finishHolderRequest(b []byte, headerBytes int, holderID, keys []byte) []byte {
	b = append(b, countKeys(keys))
	start := len(b)
	b = append(append(b, holderID...), ' ')
	return finish(append(b, keys...), start, JobLineMaxBytes-opcodeBytes-headerBytes)
}

// AppendReceipt appends a G frame of at most ReceiptMaxBytes.
func AppendReceipt(b []byte, token, request uint64, receipt *Receipt) []byte {
	b = binary.BigEndian.AppendUint64(append(b, ReplyReceipt), token)
	b = binary.BigEndian.AppendUint64(b, request)
	b = binary.BigEndian.AppendUint32(b, receipt.RemainingMillis)
	place := uint16(noPlace)
	if receipt.HasPlace {
		place = receipt.Place
	}
	b = binary.BigEndian.AppendUint16(b, place)
	b = append(b, byteOf(receipt.Pinned))
	return finishWithKey(b, receipt.Keys, ReceiptMaxBytes-opcodeBytes-receiptHeaderBytes-newlineBytes)
}

// ParseJobReply is ParseInspectReply for a client that also sends job requests. For a G frame, r.Token is the
// token, r.Owner is the request number, r.Text is the first key of the grant, and receipt has the rest. Other
// frames leave receipt alone.
func ParseJobReply(b []byte, r *Reply, found *Inspection, receipt *Receipt) (n int, ok bool) {
	if len(b) == 0 || b[0] != ReplyReceipt {
		return ParseInspectReply(b, r, found)
	}
	keys, n, broken := text(b, receiptHeaderBytes, ReceiptMaxBytes-newlineBytes)
	if n == 0 {
		return 0, !broken
	}
	header := b[opcodeBytes:]
	*receipt = Receipt{Keys: keys, RemainingMillis: binary.BigEndian.Uint32(header[16:]), Pinned: header[22] != 0}
	if place := binary.BigEndian.Uint16(header[20:]); place != noPlace {
		receipt.HasPlace = true
		receipt.Place = place
	}
	var granted Request
	ok = granted.setKeysAndNote(int(countKeys(keys)), SetMaxKeys, keys)
	*r = Reply{Op: ReplyReceipt, Token: binary.BigEndian.Uint64(header), Owner: binary.BigEndian.Uint64(header[8:]), Text: granted.Key}
	return n, ok
}

func byteOf(yes bool) byte {
	if yes {
		return 1
	}
	return 0
}
