package lock

import (
	"bytes"
	"encoding/binary"
	"fmt"
)

// A batch is a sequence of commands. Integers are big-endian, and a key or any other
// text is its length in one byte followed by its bytes. keys is a count in one byte
// followed by that many keys, in ascending order. Times of 2 bytes are seconds, those
// of 4 milliseconds. For the padding, see paddedLen.
const (
	opAcquire         = 'A' // conn:8 owner:8 wait:2 lease:2 key
	opAcquireSet      = 'a' // conn:8 owner:8 wait:4 lease:2 keys
	opAcquireExtended = 'Q' // conn:8 request:8 wait:4 lease:4 limit:2 try:2 keys note
	opAcquireDetailed = 'Y' // as Q
	opAcquireCall     = 'I' // conn:8 request:8 wait:4 lease:4 limit:2 try:2 detailed:1 call-id:16 keys note
	opAcquireJob      = 'S' // conn:8 request:8 wait:4 lease:4 limit:2 try:2 take:1 is-holder:1 call-id-or-holder-id:16 keys note padding
	opAcquireStamped  = 'T' // as S, with stamp:8 before the ID
	opRenewHolder     = 'U' // conn:8 request:8 lease:4 holder-id:16 keys
	opFindHolder      = 'O' // conn:8 request:8 holder-id:16 keys padding
	opRelease         = 'R' // conn:8 token:8 key
	opReleaseLater    = 'L' // conn:8 token:8 delay:4 key
	opReleaseSet      = 'r' // conn:8 owner:8 token:8 keys
	opKeep            = 'K' // conn:8 token:8 lease:2 key
	opRenew           = 'P' // conn:8 token:8 lease:4 key
	opExpire          = 'E' // token:8 key
	opRevoke          = 'F' // conn:8 token:8 key
	opForce           = 'X' // conn:8 token:8 key
	opWithdraw        = 'W' // conn:8 request:8 key
	opIdentify        = 'N' // conn:8 address secret-name
	opDisconnect      = 'G' // conn:8
	opClock           = 'C' // unix-nanoseconds:8
	opDrain           = 'D'
	opRejection       = 'J' // conn:8 keys note
	opWait            = 'Z' // nanoseconds:8 token-floor:8 reason:1
	opWaive           = 'z'
)

// Conn names a client connection of one leadership. 0 is none: no grant is bound to it.
type Conn uint64

// GatewayConn is set in the number of a connection that carries HTTP calls. Its end says
// nothing about its callers, so no grant is bound to it.
const GatewayConn Conn = 1 << 63

// WaitForever is the WaitMillis of a Request that waits without limit.
const WaitForever = 1<<32 - 1

// Request is an acquire that can be repeated and withdrawn.
type Request struct {
	Number      uint64 // random, and known only to its client
	WaitMillis  uint32 // 0 is one try
	LeaseMillis uint32
	Limit       uint16 // 0 is no limit
	Try         uint16
	Keys        [][]byte
	Note        []byte

	// These need ReleaseLaterVersion.
	Detailed bool // its TimedOut is to come with a Refusal
	CallID   CallID

	// These need JobsVersion. A request with a Take is always Detailed.
	Take   int      // how many of Keys it wants; with a Take there may be PoolMax of them
	Holder HolderID // needs a Take, and excludes a CallID

	// Stamp is what Table.Stamp said when the request's job arrived, or 0. It needs a Take and StampsVersion.
	Stamp Time
}

// AppendAcquire appends an acquire to the batch b; wait and lease are in seconds. Like
// all functions that take a key, it panics unless key has 1 to KeyMax bytes.
func AppendAcquire(b []byte, c Conn, owner uint64, wait, lease uint16, key []byte) []byte {
	b = appendHead(b, opAcquire, c, owner)
	b = binary.BigEndian.AppendUint16(b, wait)
	b = binary.BigEndian.AppendUint16(b, lease)
	return appendKey(b, key)
}

// AppendAcquireSet appends an acquire of wire 3; wait is in milliseconds and
// lease in seconds. Like all functions that take keys, it panics unless they are 1 to
// SetMax, in ascending order.
func AppendAcquireSet(b []byte, c Conn, owner uint64, wait uint32, lease uint16, keys [][]byte) []byte {
	b = appendHead(b, opAcquireSet, c, owner)
	b = binary.BigEndian.AppendUint32(b, wait)
	b = binary.BigEndian.AppendUint16(b, lease)
	return appendKeys(b, keys, SetMax)
}

// AppendRequest appends r. It needs ExtendedVersion, and panics on a note above NoteMax, or if
// the Take, the Holder or the Stamp does not fit the rest of r.
func AppendRequest(b []byte, c Conn, r *Request) []byte {
	if len(r.Note) > NoteMax {
		panic(fmt.Sprintf("BUG: lock: a note of %d bytes", len(r.Note)))
	}
	if r.Take != 0 || r.Holder != (HolderID{}) || r.Stamp != 0 {
		return appendJob(b, c, r)
	}
	op, detailed := byte(opAcquireExtended), byte(0)
	if r.Detailed {
		op, detailed = opAcquireDetailed, 1
	}
	if r.CallID != (CallID{}) {
		op = opAcquireCall
	}
	b = appendRequestHead(b, op, c, r)
	if op == opAcquireCall {
		b = append(append(b, detailed), r.CallID[:]...)
	}
	return appendText(appendKeys(b, r.Keys, SetMax), r.Note)
}

func appendRequestHead(b []byte, op byte, c Conn, r *Request) []byte {
	b = appendHead(b, op, c, r.Number)
	b = binary.BigEndian.AppendUint32(b, r.WaitMillis)
	b = binary.BigEndian.AppendUint32(b, r.LeaseMillis)
	b = binary.BigEndian.AppendUint16(b, r.Limit)
	return binary.BigEndian.AppendUint16(b, r.Try)
}

func appendJob(b []byte, c Conn, r *Request) []byte {
	if !validTake(r.Take, len(r.Keys), limit(r.Limit)) {
		panic(fmt.Sprintf("BUG: lock: a take of %d among %d keys, with limit %d", r.Take, len(r.Keys), r.Limit))
	}
	start := len(b)
	op, isHolder := byte(opAcquireJob), byte(0)
	if r.Stamp != 0 {
		op = opAcquireStamped
	}
	if r.Holder != (HolderID{}) {
		isHolder = 1
	}
	b = append(appendRequestHead(b, op, c, r), byte(r.Take), isHolder)
	if op == opAcquireStamped {
		b = binary.BigEndian.AppendUint64(b, uint64(r.Stamp))
	}
	if isHolder == 0 {
		return appendText(appendKeys(append(b, r.CallID[:]...), r.Keys, PoolMax), r.Note)
	}
	if r.CallID != (CallID{}) {
		panic("BUG: lock: a request has both a holder ID and a call ID")
	}
	b = appendText(appendHolderAndKeys(b, r.Holder, r.Keys), r.Note)
	return appendPadding(b, start, len(r.Keys))
}

// AppendRenewHolder appends the renewal of the grant that holder has at any of 1 to PoolMax keys. request
// comes back in the outcome. It needs JobsVersion, and panics if holder is zero.
func AppendRenewHolder(b []byte, c Conn, request uint64, leaseMillis uint32, holder HolderID, keys [][]byte) []byte {
	b = binary.BigEndian.AppendUint32(appendHead(b, opRenewHolder, c, request), leaseMillis)
	return appendHolderAndKeys(b, holder, keys)
}

// AppendFindHolder appends the first step of a release by holder ID. Its arguments are as for AppendRenewHolder.
func AppendFindHolder(b []byte, c Conn, request uint64, holder HolderID, keys [][]byte) []byte {
	start := len(b)
	b = appendHolderAndKeys(appendHead(b, opFindHolder, c, request), holder, keys)
	return appendPadding(b, start, len(keys))
}

func appendHolderAndKeys(b []byte, holder HolderID, keys [][]byte) []byte {
	if holder == (HolderID{}) {
		panic("BUG: lock: a command for a holder ID has none")
	}
	return appendKeys(append(b, holder[:]...), keys, PoolMax)
}

// paddedLen is the least length of an O, or of an S with a holder ID. Either may remove another waiter
// at each of its keys, which is the work of so many withdrawals. Entries and turns are limited by their
// bytes. So zeros make it as long as those withdrawals, or an entry could take many times as long.
func paddedLen(keys int) int { return keys * withdrawMinBytes }

// appendPadding completes the command that begins at b[start].
func appendPadding(b []byte, start, keys int) []byte {
	return append(b, make([]byte, max(0, start+paddedLen(keys)-len(b)))...)
}

// AppendRelease appends a release. c gets the outcome; it need not have got the grant.
func AppendRelease(b []byte, c Conn, token uint64, key []byte) []byte {
	return appendKey(appendHead(b, opRelease, c, token), key)
}

// AppendReleaseLater appends a release that frees the keys after a delay. Its outcomes are those
// of a release. It needs ReleaseLaterVersion.
func AppendReleaseLater(b []byte, c Conn, token uint64, delayMillis uint32, key []byte) []byte {
	return appendKey(binary.BigEndian.AppendUint32(appendHead(b, opReleaseLater, c, token), delayMillis), key)
}

// AppendReleaseSet appends a release of wire 3. owner comes back in the outcome.
func AppendReleaseSet(b []byte, c Conn, owner, token uint64, keys [][]byte) []byte {
	return appendKeys(binary.BigEndian.AppendUint64(appendHead(b, opReleaseSet, c, owner), token), keys, SetMax)
}

// AppendKeep appends a renewal for lease seconds.
func AppendKeep(b []byte, c Conn, token uint64, lease uint16, key []byte) []byte {
	return appendKey(binary.BigEndian.AppendUint16(appendHead(b, opKeep, c, token), lease), key)
}

// AppendRenew appends a renewal to the millisecond. It needs ExtendedVersion.
func AppendRenew(b []byte, c Conn, token uint64, leaseMillis uint32, key []byte) []byte {
	return appendKey(binary.BigEndian.AppendUint32(appendHead(b, opRenew, c, token), leaseMillis), key)
}

// AppendExpire appends the end of a grant whose deadline has come.
func AppendExpire(b []byte, token uint64, key []byte) []byte {
	return appendKey(binary.BigEndian.AppendUint64(append(b, opExpire), token), key)
}

// AppendRevoke appends the end of a grant that no client has seen. Before ExtendedVersion
// it also stands in for AppendForce.
func AppendRevoke(b []byte, c Conn, token uint64, key []byte) []byte {
	return appendKey(appendHead(b, opRevoke, c, token), key)
}

// AppendForce appends an operator's release of a grant. It needs ExtendedVersion.
func AppendForce(b []byte, c Conn, token uint64, key []byte) []byte {
	return appendKey(appendHead(b, opForce, c, token), key)
}

// AppendWithdraw appends the withdrawal of a Request. It needs ExtendedVersion.
func AppendWithdraw(b []byte, c Conn, request uint64, key []byte) []byte {
	return appendKey(appendHead(b, opWithdraw, c, request), key)
}

// AppendIdentify appends the identity of a connection, which its later acquires in this
// leadership carry. Both texts are cut to NameMax. It needs ExtendedVersion.
func AppendIdentify(b []byte, c Conn, address, secretName string) []byte {
	b = binary.BigEndian.AppendUint64(append(b, opIdentify), uint64(c))
	b = appendText(b, address[:min(len(address), NameMax)])
	return appendText(b, secretName[:min(len(secretName), NameMax)])
}

// AppendDisconnect appends the end of a connection.
func AppendDisconnect(b []byte, c Conn) []byte {
	return binary.BigEndian.AppendUint64(append(b, opDisconnect), uint64(c))
}

// AppendRejection appends the notice that an edge has answered an acquire as busy. It is for the
// history, and has no outcome. It needs ReleaseLaterVersion, and cuts the note to NoteMax. Of the keys
// of a pool it has only the first SetMax.
func AppendRejection(b []byte, c Conn, keys [][]byte, note []byte) []byte {
	b = binary.BigEndian.AppendUint64(append(b, opRejection), uint64(c))
	return appendText(appendKeys(b, keys[:min(len(keys), SetMax)], SetMax), note[:min(len(note), NoteMax)])
}

// AppendDrain appends the notice that the leader is about to go: for GracePeriod,
// disconnects detach waiters. It needs ExtendedVersion.
func AppendDrain(b []byte) []byte { return append(b, opDrain) }

// AppendClock appends the leader's wall clock, which dates the history and decides
// nothing. It needs ExtendedVersion.
func AppendClock(b []byte, unixNanos int64) []byte {
	return binary.BigEndian.AppendUint64(append(b, opClock), uint64(unixNanos))
}

func appendHead(b []byte, op byte, c Conn, number uint64) []byte {
	b = binary.BigEndian.AppendUint64(append(b, op), uint64(c))
	return binary.BigEndian.AppendUint64(b, number)
}

func appendText[T string | []byte](b []byte, text T) []byte {
	return append(append(b, byte(len(text))), text...)
}

func appendKeys(b []byte, keys [][]byte, most int) []byte {
	if len(keys) == 0 || len(keys) > most {
		panic(fmt.Sprintf("BUG: lock: a set of %d keys", len(keys)))
	}
	b = append(b, byte(len(keys)))
	for i, key := range keys {
		if i > 0 && bytes.Compare(keys[i-1], key) >= 0 {
			panic(fmt.Sprintf("BUG: lock: key %q of a set behind %q", key, keys[i-1]))
		}
		b = appendKey(b, key)
	}
	return b
}

func appendKey(b, key []byte) []byte {
	if len(key) == 0 || len(key) > KeyMax {
		panic(fmt.Sprintf("BUG: lock: a key of %d bytes, %q", len(key), key))
	}
	return appendText(b, key)
}
