package work

import (
	"context"
	"encoding/hex"
	"fmt"
	"net"

	"ticketing/proto/wire3"
	"ticketing/test/history"
)

// speech is one of the wires, as a client speaks it. What is open on a connection, and
// what becomes of it, is for conn to know on both.
type speech interface {
	// wire is its number.
	wire() int
	dial(ctx context.Context, node int) (net.Conn, error)
	// greet does the handshake with a node that was dialled.
	greet(nc net.Conn, node int) error
	// append adds the frame of a request to b.
	append(b []byte, cl *call) []byte
	// next reads the first frame of b. 0 with ok: it is not whole yet.
	next(b []byte, h *heard) (n int, ok bool)
}

// heard is one frame of a node: news, the end of the connection, or an answer.
type heard struct {
	frame
	news bool
	// end is why nothing that is open on the connection will be answered.
	end error
	// leads is the node that leads, if the frame names one; below 0: one that there is
	// not.
	leads int
	// Of an answer. away: the node has not decided it, and takes no other requests.
	away    bool
	outcome history.Outcome
	token   uint64 // of a grant
}

// frame is what a node has sent, on either wire.
type frame interface {
	fmt.Stringer // for strays
	// answers reports whether it can be the answer to cl.
	answers(cl *call) bool
}

// noNode is the place of a node that there is not.
const noNode = -1

// speeches are the wires that clients of a crew speak: wire 2, and wire 3 if the servers
// have shown by which fingerprint clients on it know them.
func speeches(g Ground, o *Options) []speech {
	list := []speech{&wire2{ground: g, secret: o.Secret}}
	if o.Fingerprint == "" {
		return list
	}
	f, err := hex.DecodeString(o.Fingerprint)
	if err != nil || len(f) != wire3.FingerprintBytes {
		panic(fmt.Sprintf("BUG: the fingerprint %q", o.Fingerprint))
	}
	return append(list, &wire3Speech{ground: g, secret: o.Secret, fingerprint: wire3.Fingerprint(f)})
}
