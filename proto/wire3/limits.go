package wire3

import "ticketing/proto"

// Third-party clients depend on these limits, so changing one needs a new protocol version.
const (
	// SetMinKeys and SetMaxKeys are how many keys a set has.
	SetMinKeys = 2
	SetMaxKeys = 16

	// LeaseMaxSeconds is the longest lease. The shortest is one second.
	LeaseMaxSeconds = 250

	// RequestMaxBytes is the longest request, ReplyMaxBytes the longest reply.
	RequestMaxBytes = headerBytes + releaseSetBytes + setKeysMaxBytes
	ReplyMaxBytes   = headerBytes + acquiredBytes

	// NonceBytes is how many random bytes the server draws for a connection.
	NonceBytes = 16

	// FingerprintBytes name a server or a cluster: see Fingerprint.
	FingerprintBytes = 32

	// DigestBytes is the length of a client's answer to the hello.
	DigestBytes = 32

	// SlotsMax is how many members a cluster has at most; their slots begin
	// with 0.
	SlotsMax = 5
)

// keyMaxBytes is the longest key, as in wire 2.
const keyMaxBytes = proto.KeyMaxBytes

// setKeysMaxBytes is what the keys of the largest set take, each with its length.
const setKeysMaxBytes = SetMaxKeys * (1 + keyMaxBytes)

// Relations between the limits; a negative difference does not compile.
const (
	// The length of a key is one byte, the length of a body two.
	_ = uint(1<<8 - 1 - keyMaxBytes)
	_ = uint(1<<16 - 1 - (RequestMaxBytes - headerBytes))
	_ = uint(1<<8 - 1 - LeaseMaxSeconds)
	// NoSlot is not a valid slot.
	_ = uint(NoSlot - SlotsMax)
	// The sizes that third-party clients are built for.
	_ = uint(2084-RequestMaxBytes) + uint(RequestMaxBytes-2084)
	_ = uint(19-ReplyMaxBytes) + uint(ReplyMaxBytes-19)
)
