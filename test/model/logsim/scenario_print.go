package logsim

import (
	"fmt"
	"strings"

	"ticketing/consensus"
)

// did is what a scenario prints of a round of member m.
func (m *Member) note(format string, args ...any) {
	m.did = append(m.did, fmt.Sprintf("%d ", m.ID)+fmt.Sprintf(format, args...))
}

func (m *Member) noteOutput() {
	for i := range m.Out.Writes {
		m.note("%s", printWrite(&m.Out.Writes[i]))
	}
	for i := range m.Out.Sends {
		s := &m.Out.Sends[i]
		m.note("-> %d %s", s.To, printMessage(&s.Message))
	}
	for _, r := range m.Out.Restores {
		m.note("restores chunk %d of %d of the snapshot at slot %d", r.Index+1, r.Meta.Chunks, r.Meta.Slot)
	}
	for _, ch := range m.Out.Chosen {
		effect := ""
		if !ch.Effective {
			effect = " without effect"
		}
		m.note("delivers %d %s at %s%s", ch.Slot, printValue(ch.Origin, ch.Payload), printTime(uint64(ch.Now)), effect)
	}
	for _, r := range m.Out.Reads {
		m.note("reads chunk %d of generation %d", r.Index+1, r.Gen)
	}
	if m.Out.WantSnapshot {
		m.note("requests a snapshot")
	}
}

func printBallot(b consensus.Ballot) string { return fmt.Sprintf("%d.%d", b.Round, b.Node) }

func printTime(ns uint64) string { return fmt.Sprintf("%dms", ns/1_000_000) }

func printValue(origin consensus.Ballot, payload []byte) string {
	return fmt.Sprintf("%q of %s", payload, printBallot(origin))
}

// printedPayload puts the numbers of a member list in place of its bytes. A learner's has a "+".
func printedPayload(e *consensus.Entry) []byte {
	l, ok := e.List()
	if !ok {
		return e.Payload
	}
	_, settings := e.Plain()
	text := fmt.Appendf(nil, "%s with", settings)
	for _, m := range l.Members {
		text = fmt.Appendf(text, " %s%d", map[bool]string{false: "+"}[m.Voter], m.Node)
	}
	return text
}

func printEntries(entries []consensus.Entry) string {
	var parts []string
	for i := range entries {
		e := &entries[i]
		parts = append(parts, fmt.Sprintf("%d %s at %s", e.Slot, printValue(e.Origin, printedPayload(e)), printBallot(e.Ballot)))
	}
	return strings.Join(parts, ", ")
}

func printWrite(w *consensus.Write) string {
	var parts []string
	if w.Promised != (consensus.Ballot{}) {
		parts = append(parts, "promise "+printBallot(w.Promised))
	}
	if len(w.Entries) > 0 {
		parts = append(parts, printEntries(w.Entries))
	}
	if w.Commit != 0 {
		parts = append(parts, fmt.Sprintf("commit %d", w.Commit))
	}
	if w.Membership != nil {
		parts = append(parts, "membership")
	}
	if w.Chunk != nil {
		parts = append(parts, fmt.Sprintf("chunk %d of generation %d", w.Chunk.Index+1, w.Chunk.Gen))
	}
	if w.Snapshot != nil {
		parts = append(parts, fmt.Sprintf("generation %d active at slot %d", w.Snapshot.Gen, w.Snapshot.Slot))
	}
	return fmt.Sprintf("writes #%d: %s", w.Seq, strings.Join(parts, "; "))
}

var messageNames = map[consensus.MessageType]string{
	consensus.MsgPreVote: "PreVote", consensus.MsgPreVoteAnswer: "PreVoteAnswer", consensus.MsgPrepare: "Prepare", consensus.MsgPromise: "Promise",
	consensus.MsgAccept: "Accept", consensus.MsgAccepted: "Accepted", consensus.MsgHeartbeat: "Heartbeat", consensus.MsgHeartbeatResponse: "Alive", consensus.MsgNack: "Nack",
	consensus.MsgSnapshotOffer: "Offer", consensus.MsgChunkRequest: "Ask", consensus.MsgChunk: "Chunk", consensus.MsgTransferLeadership: "HandOver",
}

// Name returns what a scenario calls the packet's type.
func (p *Packet) Name() string {
	if p.Rejection != "" {
		return "Rejection"
	}
	if p.Hello != nil {
		return "Hello"
	}
	return messageNames[p.M.Type]
}

func printMessage(m *consensus.Message) string {
	if m.Type == 0 { // the packet is a hello
		return ""
	}
	name := fmt.Sprintf("%s %s", messageNames[m.Type], printBallot(m.Ballot))
	switch m.Type {
	case consensus.MsgPreVote:
		return fmt.Sprintf("%s promised %s commit %d", name, printBallot(m.Promised), m.Commit)
	case consensus.MsgPreVoteAnswer:
		return fmt.Sprintf("%s granted %v promised %s", name, m.Granted, printBallot(m.Promised))
	case consensus.MsgPrepare:
		return fmt.Sprintf("%s from %d", name, m.Slot)
	case consensus.MsgPromise:
		return strings.TrimSuffix(fmt.Sprintf("%s %d..%d: %s", name, m.Slot, m.Last, printEntries(m.Entries)), ": ")
	case consensus.MsgAccept:
		return strings.TrimSuffix(fmt.Sprintf("%s after %d commit %d: %s", name, m.Slot, m.Commit, printEntries(m.Entries)), ": ")
	case consensus.MsgHeartbeat:
		return fmt.Sprintf("%s after %d commit %d at %s", name, m.Slot, m.Commit, printTime(uint64(m.Stamp)))
	case consensus.MsgAccepted, consensus.MsgHeartbeatResponse:
		return fmt.Sprintf("%s up to %d", name, m.Slot)
	case consensus.MsgNack:
		if m.Slot != 0 {
			return fmt.Sprintf("%s go on from %d", name, m.Slot)
		}
		return fmt.Sprintf("%s promised %s", name, printBallot(m.Promised))
	case consensus.MsgSnapshotOffer:
		return fmt.Sprintf("%s snapshot at slot %d", name, m.Meta.Slot)
	case consensus.MsgChunkRequest, consensus.MsgChunk:
		return fmt.Sprintf("%s %d of %d of the snapshot at slot %d", messageNames[m.Type], m.Index+1, m.Meta.Chunks, m.Meta.Slot)
	}
	return name
}
