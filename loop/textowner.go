package loop

import (
	"encoding/binary"
	"regexp"

	"ticketing/proto"
)

const sendsTextOwner = "a client's owner looks like the start of a key; if it is a version below 0.3 of ticketing " +
	"(PyPI, crates.io) or saro-ticketing (npm), it locks the wrong keys and excludes nobody: see docs/CLIENTS.md"

// keyText has only the characters that are usual in keys, so that no more than one random
// owner in 40,000 matches.
var keyText = regexp.MustCompile(`^[A-Za-z0-9_:./-]+$`)

// checkFirstRequest warns about a client that sends an older acquire frame, which has no
// owner. The first eight bytes of its key are then read as the owner, and the rest as the key.
// Such a frame is valid, so it cannot be refused. Later requests are not checked, which keeps
// the cost out of the hot path.
func (f *frontend) checkFirstRequest(c *conn, frames []byte) {
	c.requested = true
	var r proto.Request
	if n, _ := proto.ParseRequest(frames, &r); n == 0 || r.Op != proto.OpAcquire || !c.protocol.hasOwners {
		return
	}
	if keyText.Match(binary.BigEndian.AppendUint64(nil, r.Owner)) {
		f.misdirected.warn(sendsTextOwner, c.link.remote(), nil)
	}
}
