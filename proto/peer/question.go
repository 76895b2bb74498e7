package peer

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"time"

	"ticketing/consensus"
)

// After its handshake a visitor sends questions, and reads one answer to each. Both are
//
//	length of the rest 2 | JSON
//
// They are rare, and JSON lets a later release add fields.

// JoinRequest asks that a store become a member.
type JoinRequest struct {
	Store     consensus.StoreID
	Addresses consensus.Addresses
	Replaces  consensus.NodeID // the member whose place it takes; 0: none
	InPlace   bool             // only if that member has the same peer address
	Rules     uint32           // the newest version that the joiner's program knows
}

// Answer is what a member tells a visitor. All fields but the first five answer a JoinRequest.
type Answer struct {
	List consensus.MemberList // in force at that member
	// Forming says that the member is a founder that has never had a vote.
	Forming bool
	// Safeguards are the member's own settings.
	Safeguards Safeguards
	// RedirectedHosts are hosts whose lock clients the member has lately sent to the leader.
	RedirectedHosts []string
	// WitnessedHosts are hosts whose lock clients have just reached the member.
	WitnessedHosts []string
	// Node is the number of the new member once it is in the list, and 0 until then.
	Node consensus.NodeID
	// WaitingFor says why it is not in the list yet.
	WaitingFor string
	// Leader is the peer address at which to ask instead, if another member leads.
	Leader string
	// Refusal says why asking again does not help.
	Refusal string
}

// The wire forms are spelled out, so that renaming a Go field cannot change the protocol.
type (
	wireQuestion struct {
		Join     *wireJoin     `json:"join,omitempty"`
		Presence *wirePresence `json:"presence,omitempty"`
	}
	wireJoin struct {
		Store    consensus.StoreID `json:"store"`
		Client   string            `json:"client"`
		Peer     string            `json:"peer"`
		HTTP     string            `json:"http"`
		TLS      string            `json:"tls"`
		Wire3    string            `json:"wire3"`
		Replaces consensus.NodeID  `json:"replaces"`
		InPlace  bool              `json:"in_place,omitempty"`
		Rules    uint32            `json:"rules"`
	}
	wireAnswer struct {
		List       []byte           `json:"list"`
		Node       consensus.NodeID `json:"node"`
		WaitingFor string           `json:"waiting_for"`
		Leader     string           `json:"leader"`
		Refusal    string           `json:"refusal"`
		Forming    bool             `json:"forming,omitempty"`

		WaitingPeriodNanos int64  `json:"waiting_period_ns,omitempty"`
		TokenFloor         uint64 `json:"token_floor,omitempty"`

		RedirectedHosts []string `json:"redirected_hosts,omitempty"`
		WitnessedHosts  []string `json:"witnessed_hosts,omitempty"`

		Presence *wirePresence `json:"presence,omitempty"`
	}
)

func (a *wireAnswer) safeguards() Safeguards {
	return Safeguards{WaitingPeriod: time.Duration(a.WaitingPeriodNanos), TokenFloor: a.TokenFloor}
}

// Ask sends a question and returns the answer. If r is nil, it asks only for the list.
func Ask(c io.ReadWriter, r *JoinRequest) (Answer, error) {
	var question wireQuestion
	if r != nil {
		at := r.Addresses
		question.Join = &wireJoin{r.Store, at.Client, at.Peer, at.HTTP, at.TLS, at.Wire3, r.Replaces, r.InPlace, r.Rules}
	}
	if err := writeJSON(c, question); err != nil {
		return Answer{}, err
	}
	var a wireAnswer
	if err := readJSON(c, &a); err != nil {
		return Answer{}, err
	}
	list, err := consensus.DecodeMemberList(a.List)
	return Answer{
		List: list, Forming: a.Forming, Safeguards: a.safeguards(),
		Node: a.Node, WaitingFor: a.WaitingFor, Leader: a.Leader, Refusal: a.Refusal,
		RedirectedHosts: a.RedirectedHosts, WitnessedHosts: a.WitnessedHosts,
	}, err
}

// Question has what was passed to Ask or to Meet.
type Question struct {
	Join     *JoinRequest
	Presence *Presence
}

// ReadQuestion returns the next question. The error is io.EOF if the visitor has left.
func ReadQuestion(c io.Reader) (q Question, err error) {
	var question wireQuestion
	if err := readJSON(c, &question); err != nil {
		return q, err
	}
	if j := question.Join; j != nil {
		at := consensus.Addresses{Client: j.Client, Peer: j.Peer, HTTP: j.HTTP, TLS: j.TLS, Wire3: j.Wire3}
		q.Join = &JoinRequest{Store: j.Store, Addresses: at, Replaces: j.Replaces, InPlace: j.InPlace, Rules: rulesOfVisitor(j.Rules)}
	}
	if question.Presence != nil {
		q.Presence, err = question.Presence.decode()
	}
	return q, err
}

// WriteAnswer answers the question that was read last.
func WriteAnswer(c io.Writer, a Answer) error {
	return writeJSON(c, wireAnswer{
		consensus.AppendMemberList(nil, a.List), a.Node, a.WaitingFor, a.Leader, a.Refusal, a.Forming,
		a.Safeguards.WaitingPeriod.Nanoseconds(), a.Safeguards.TokenFloor, a.RedirectedHosts, a.WitnessedHosts, nil,
	})
}

func writeJSON(c io.Writer, v any) error {
	body, err := json.Marshal(v)
	if err != nil {
		return err
	}
	if len(body) > math.MaxUint16 {
		return fmt.Errorf("a message of %d bytes is too long", len(body))
	}
	_, err = c.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(body))), body...))
	return err
}

func readJSON(c io.Reader, v any) error {
	var length [2]byte
	if _, err := io.ReadFull(c, length[:]); err != nil {
		return err
	}
	body := make([]byte, binary.BigEndian.Uint16(length[:]))
	if _, err := io.ReadFull(c, body); err != nil {
		return err
	}
	if err := json.Unmarshal(body, v); err != nil {
		return fmt.Errorf("malformed message: %w", err)
	}
	return nil
}
