package proto

import "strings"

const (
	// OpCaller names the Caller of the requests that follow: its address, a space and the
	// name of its secret. It has no answer. Only a node's HTTP gateway may send it.
	OpCaller Op = 'I'

	// OpCall is OpCaller with a header, which is the Caller's CallID. It needs rules 4.
	OpCall Op = 'J'

	callerLineMaxBytes = 512
)

// Caller is the HTTP client behind a request.
type Caller struct {
	Address, SecretName string
	// CallID is stored with the grant of an acquire, so that a caller that has lost the answer
	// can find its token. Zero is none.
	CallID [16]byte
}

// AppendCaller appends an OpCaller frame, or an OpCall frame if c has a CallID.
func AppendCaller(b []byte, c *Caller) []byte {
	start := len(b)
	if c.CallID == [16]byte{} {
		b = append(b, byte(OpCaller))
	} else {
		b = append(append(b, byte(OpCall)), c.CallID[:]...)
	}
	return finish(append(b, c.Address+" "+c.SecretName...), len(b), callerLineMaxBytes-(len(b)-start))
}

// ParseCaller reads the OpCaller or OpCall frame at the front of b. n is 0 if it is incomplete.
func ParseCaller(b []byte, c *Caller) (n int, ok bool) {
	*c = Caller{}
	headerBytes := 0
	if len(b) > 0 && Op(b[0]) == OpCall {
		headerBytes = copy(c.CallID[:], b[opcodeBytes:])
	}
	t, n, broken := text(b, headerBytes, callerLineMaxBytes)
	c.Address, c.SecretName, _ = strings.Cut(string(t), " ")
	return n, !broken
}
