package peer

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"io"

	"ticketing/consensus"
)

// version of all that two members say to each other.
const version = 2

const (
	nonceBytes  = 32
	introHead   = len(magic) + 2 + 2
	introFixed  = nonceBytes + 1 + 1 + 16 + 32
	introAtMost = introHead + introMax
)

// magic begins every connection between members, of every version.
const magic = "tkpeer"

// recordHandshake begins a TLS connection: the type of its first record.
const recordHandshake = 0x16

// intro is an introduction: what a member tells anybody of itself. On the wire
//
//	"tkpeer" 6 | version 2 | length of the rest 2 |
//	nonce 32 | node 1 | node that it looks for 1 | store 16 | config 32 | cluster
//
// The first three are the same in every version.
type intro struct {
	version uint16
	nonce   [nonceBytes]byte
	node    consensus.NodeID
	to      consensus.NodeID
	store   consensus.StoreID
	config  [32]byte
	cluster string
}

func newIntro(self *Identity, to consensus.NodeID) *intro {
	i := &intro{version: version, node: self.Node, to: to, store: self.Store, config: self.Config, cluster: self.Cluster}
	rand.Read(i.nonce[:]) // never fails: the process ends instead
	self.Program.stamp(&i.nonce)
	return i
}

func (i *intro) append(b []byte) []byte {
	b = append(b, magic...)
	b = binary.BigEndian.AppendUint16(b, i.version)
	b = binary.BigEndian.AppendUint16(b, uint16(introFixed+len(i.cluster)))
	b = append(b, i.nonce[:]...)
	b = append(b, byte(i.node), byte(i.to))
	b = append(b, i.store[:]...)
	b = append(b, i.config[:]...)
	return append(b, i.cluster...)
}

// readIntro reads the other's introduction, and returns it also as it came. It
// reads no byte more than that; of one in another version, only the version.
func readIntro(r io.Reader) (*intro, []byte, error) {
	raw := make([]byte, introHead, introAtMost)
	if _, err := io.ReadFull(r, raw); err != nil {
		return nil, nil, fmt.Errorf("no introduction from peer: %w", err)
	}
	if raw[0] == recordHandshake {
		return nil, nil, &Refusal{Why: "peer uses TLS but this node does not: set --peer-tls-cert on all members or on none"}
	}
	if !bytes.HasPrefix(raw, []byte(magic)) {
		return nil, nil, &Refusal{Why: "unknown protocol on a peer connection"}
	}
	if v := binary.BigEndian.Uint16(raw[len(magic):]); v != version {
		return &intro{version: v}, nil, nil
	}
	n := int(binary.BigEndian.Uint16(raw[len(magic)+2:]))
	if n <= introFixed || n > introMax {
		return nil, nil, &Refusal{Why: fmt.Sprintf("peer introduction has %d bytes, expected %d to %d", n, introFixed+1, introMax)}
	}
	raw = raw[:introHead+n]
	if _, err := io.ReadFull(r, raw[introHead:]); err != nil {
		return nil, nil, fmt.Errorf("incomplete introduction from peer: %w", err)
	}
	return parseIntro(raw[introHead:]), raw, nil
}

// Introduced reads the introduction that a dialler begins with, and returns who it
// says that it is, which proves nothing, and all that was read. It is for whoever
// stands between two members and hands on what they say. The caller has set a
// deadline.
func Introduced(r io.Reader) (consensus.NodeID, []byte, error) {
	i, raw, err := readIntro(r)
	if err == nil {
		err = i.checkVersion()
	}
	if err != nil {
		return 0, nil, err
	}
	return i.node, raw, nil
}

// parseIntro reads the body of an introduction, which is long enough.
func parseIntro(b []byte) *intro {
	i := &intro{version: version}
	b = b[copy(i.nonce[:], b):]
	i.node, i.to = consensus.NodeID(b[0]), consensus.NodeID(b[1])
	b = b[2:]
	b = b[copy(i.store[:], b):]
	b = b[copy(i.config[:], b):]
	i.cluster = string(b)
	return i
}
