package peer

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"ticketing/consensus"
)

// version is that of the peer protocol.
const version = 2

const (
	nonceBytes       = 32
	helloHeaderBytes = len(magic) + 2 + 2
	helloFixedBytes  = nonceBytes + 1 + 1 + 16 + 32
	helloMax         = helloHeaderBytes + helloBodyMax
)

// magic begins every connection between members, of every version.
const magic = "tkpeer"

// recordHandshake begins a TLS connection: the type of its first record.
const recordHandshake = 0x16

// hello opens the handshake, and is sent before authentication. It is unrelated to
// consensus.Hello, which follows in a frame. Its encoding is
//
//	"tkpeer" 6 | version 2 | length of the rest 2 |
//	nonce 32 | node 1 | node dialled 1 | store 16 | config 32 | cluster
//
// The first three are the same in every version.
type hello struct {
	version uint16
	nonce   [nonceBytes]byte
	node    consensus.NodeID
	to      consensus.NodeID
	store   consensus.StoreID
	config  [32]byte
	cluster string
}

func newHello(self *Identity, to consensus.NodeID) *hello {
	h := &hello{version: version, node: self.Node, to: to, store: self.Store, config: self.Config, cluster: self.Cluster}
	rand.Read(h.nonce[:]) // never fails: the process ends instead
	if self.Tunnel {
		copy(h.nonce[:], tunnelMagic)
	} else {
		self.Program.stamp(&h.nonce)
	}
	return h
}

func (h *hello) append(b []byte) []byte {
	b = append(b, magic...)
	b = binary.BigEndian.AppendUint16(b, h.version)
	b = binary.BigEndian.AppendUint16(b, uint16(helloFixedBytes+len(h.cluster)))
	b = append(b, h.nonce[:]...)
	b = append(b, byte(h.node), byte(h.to))
	b = append(b, h.store[:]...)
	b = append(b, h.config[:]...)
	return append(b, h.cluster...)
}

// SameTLSAdvice is for members of which only one uses TLS. Either flag turns it on.
const SameTLSAdvice = "set --secrets-dir or --peer-tls-cert on all members or on none"

// ErrNoHello says that the other side has ended the connection, or stayed silent, instead of
// introducing itself.
var ErrNoHello = errors.New("no hello from peer")

// readHello returns the remote hello and its bytes, and reads nothing beyond it. Of
// another protocol version it returns only the version.
func readHello(r io.Reader) (*hello, []byte, error) {
	raw := make([]byte, helloHeaderBytes, helloMax)
	if _, err := io.ReadFull(r, raw); err != nil {
		return nil, nil, fmt.Errorf("%w: %w", ErrNoHello, err)
	}
	if raw[0] == recordHandshake {
		return nil, nil, &RejectedError{Why: "peer uses TLS but this node does not: " + SameTLSAdvice}
	}
	if !bytes.HasPrefix(raw, []byte(magic)) {
		return nil, nil, &RejectedError{Why: "unknown protocol on a peer connection: check that the address is a member's peer address, not one for clients"}
	}
	if v := binary.BigEndian.Uint16(raw[len(magic):]); v != version {
		return &hello{version: v}, nil, nil
	}
	n := int(binary.BigEndian.Uint16(raw[len(magic)+2:]))
	if n <= helloFixedBytes || n > helloBodyMax {
		return nil, nil, &RejectedError{Why: fmt.Sprintf("peer hello has %d bytes, expected %d to %d", n, helloFixedBytes+1, helloBodyMax)}
	}
	raw = raw[:helloHeaderBytes+n]
	if _, err := io.ReadFull(r, raw[helloHeaderBytes:]); err != nil {
		return nil, nil, fmt.Errorf("incomplete hello from peer: %w", err)
	}
	return parseHello(raw[helloHeaderBytes:]), raw, nil
}

// ReadClaimedNode reads the hello of a dialler, and returns its unauthenticated node ID
// and the bytes read. It is for proxies between members. The caller sets a deadline.
func ReadClaimedNode(r io.Reader) (consensus.NodeID, []byte, error) {
	h, raw, err := readHello(r)
	if err == nil {
		err = h.checkVersion()
	}
	if err != nil {
		return 0, nil, err
	}
	return h.node, raw, nil
}

// parseHello decodes a body whose length has been checked.
func parseHello(b []byte) *hello {
	h := &hello{version: version}
	b = b[copy(h.nonce[:], b):]
	h.node, h.to = consensus.NodeID(b[0]), consensus.NodeID(b[1])
	b = b[2:]
	b = b[copy(h.store[:], b):]
	b = b[copy(h.config[:], b):]
	h.cluster = string(b)
	return h
}
