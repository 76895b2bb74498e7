package memberlist

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"time"

	"golang.org/x/crypto/cryptobyte"

	"ticketing/consensus"
	"ticketing/storage"
)

// A store's identity holds a list in one of two forms. In storage.FormatReleased it is text, with a
// line for each member as "ticketd init --member" takes it. In storage.FormatListed it is
//
//	firstHash(32) grantAfter(8) tokenFloor(8) list
//
// with big-endian numbers, grantAfter in nanoseconds, and the list as the log has it.

// joinLine precedes the text of a replacement store's list.
const joinLine = "join"

// Identity returns the identity of this member's store.
func (m *List) Identity() storage.Identity {
	id := storage.Identity{Mode: storage.ModeCluster, Cluster: m.Cluster, Node: m.Self, Store: storage.ID(m.Store)}
	switch {
	case !m.fromInitMember():
		b := binary.BigEndian.AppendUint64(m.firstHash[:], uint64(m.GrantAfter))
		b = binary.BigEndian.AppendUint64(b, m.TokenFloor)
		id.Format, id.Members = storage.FormatListed, consensus.AppendMemberList(b, m.First())
	case m.Join:
		id.Members = []byte(joinLine + "\n" + m.list())
	default:
		id.Members = []byte(m.list())
	}
	return id
}

func (m *List) list() string {
	var b strings.Builder
	for _, member := range m.Members {
		b.WriteString(FormatMember(member) + "\n")
	}
	return b.String()
}

// Decode returns the list in a store's identity.
func Decode(id storage.Identity) (*List, error) {
	decode := decodeText
	if id.Format == storage.FormatListed {
		decode = decodeBinary
	}
	m, err := decode(id)
	if err != nil {
		return nil, fmt.Errorf("the member list in the store: %w", err)
	}
	m.Store = consensus.StoreID(id.Store)
	return m, nil
}

func decodeText(id storage.Identity) (*List, error) {
	lines := strings.Split(strings.TrimSuffix(string(id.Members), "\n"), "\n")
	join := lines[0] == joinLine
	if join {
		lines = lines[1:]
	}
	return New(id.Cluster, int(id.Node), join, lines)
}

func decodeBinary(id storage.Identity) (*List, error) {
	var firstHash [32]byte
	var grantAfter, tokenFloor uint64
	r := cryptobyte.String(id.Members)
	if !r.CopyBytes(firstHash[:]) || !r.ReadUint64(&grantAfter) || !r.ReadUint64(&tokenFloor) {
		return nil, errors.New("too short")
	}
	list, err := consensus.DecodeMemberList(r)
	if err != nil {
		return nil, err
	}
	m, err := FromList(id.Cluster, firstHash, id.Node, list)
	if err != nil {
		return nil, err
	}
	m.GrantAfter, m.TokenFloor = time.Duration(grantAfter), tokenFloor
	return m, nil
}
