package sim

import (
	"cmp"
	"fmt"
	"strings"

	"ticketing/consensus"
	"ticketing/lock"
)

// messageNames are the words of the trace, by type.
var messageNames = [...]string{
	consensus.MsgPreVote:            "pre-vote",
	consensus.MsgPreVoteAnswer:      "pre-vote-answer",
	consensus.MsgPrepare:            "prepare",
	consensus.MsgPromise:            "promise",
	consensus.MsgAccept:             "accept",
	consensus.MsgAccepted:           "accepted",
	consensus.MsgHeartbeat:          "heartbeat",
	consensus.MsgHeartbeatResponse:  "alive",
	consensus.MsgNack:               "nack",
	consensus.MsgSnapshotOffer:      "offer",
	consensus.MsgChunkRequest:       "ask",
	consensus.MsgChunk:              "chunk",
	consensus.MsgTransferLeadership: "hand-over",
}

// ballot is a ballot as the trace has it: round.node.
type ballot consensus.Ballot

// String returns "-" for the zero ballot.
func (b ballot) String() string {
	if b == (ballot{}) {
		return "-"
	}
	return fmt.Sprintf("%d.%d", b.Round, b.Node)
}

type message consensus.Message

// String leaves out the fields that are zero.
func (m *message) String() string {
	var s strings.Builder
	s.WriteString(messageNames[m.Type])
	say := func(name string, v uint64) {
		if v != 0 {
			fmt.Fprintf(&s, " %s=%d", name, v)
		}
	}
	for _, b := range []struct {
		name string
		v    consensus.Ballot
	}{{"b", m.Ballot}, {"promised", m.Promised}} {
		if b.v != (consensus.Ballot{}) {
			fmt.Fprintf(&s, " %s=%v", b.name, ballot(b.v))
		}
	}
	say("slot", uint64(m.Slot))
	say("last", uint64(m.Last))
	say("commit", uint64(m.Commit))
	if len(m.Entries) > 0 {
		fmt.Fprintf(&s, " entries=%v", slotsOf(m.Entries))
	}
	if m.Meta != (consensus.SnapshotMeta{}) {
		fmt.Fprintf(&s, " snapshot=%d chunk=%d/%d", m.Meta.Slot, m.Index, m.Meta.Chunks)
	}
	if m.Granted {
		s.WriteString(" granted")
	}
	if m.Learner {
		s.WriteString(" learner")
	}
	return s.String()
}

type slotRange struct{ first, last consensus.Slot }

func slotsOf(entries []consensus.Entry) slotRange {
	return slotRange{entries[0].Slot, entries[len(entries)-1].Slot}
}

// String is first..last.
func (r slotRange) String() string { return fmt.Sprintf("%d..%d", r.first, r.last) }

func describeEntry(e *consensus.Chosen) phrase {
	what := describePayload(e.Kind, e.Payload)
	if !e.Effective {
		what += " (skipped: from a past term)"
	}
	return phrasef("slot=%d b=%v log-time=%.6f %s", e.Slot, ballot(e.Origin), Time(e.Now).Seconds(), what)
}

func describeValue(e *consensus.Entry) string {
	return fmt.Sprintf("[%s, from ballot %v at log time %.6f]", describeContent(e), ballot(e.Origin), Time(e.Stamp).Seconds())
}

func describeContent(e *consensus.Entry) string {
	if l, ok := e.List(); ok {
		return fmt.Sprintf("leader-start with %v", memberList(l))
	}
	return describePayload(e.Kind, e.Payload)
}

var commandNames = map[byte]string{
	'A': "acquire", 'a': "acquire", 'R': "release", 'r': "release", 'K': "renew", 'G': "disconnect", 'E': "expire", 'F': "free",
	'Q': "acquire", 'P': "renew", 'W': "withdraw", 'X': "force", 'N': "identify", 'D': "drain", 'C': "wall clock", 'J': "rejection", 'L': "release later",
	'S': "acquire", 'U': "renew by ID", 'O': "find by ID", 'Z': "wait", 'z': "waive the waiting period",
}

// describePayload summarizes an entry. It leaves decoding errors to alwaysReplay.
func describePayload(kind consensus.Kind, payload []byte) string {
	switch kind {
	case consensus.KindLeaderStart:
		return "leader-start"
	case consensus.KindReplace:
		return fmt.Sprintf("replace the store of n%d", payload[0])
	}
	if version, ok := lock.DecodeUpgrade(payload); ok {
		return fmt.Sprintf("activate rules version %d", version)
	}
	commands, _ := lock.Decode(payload)
	if len(commands) == 0 {
		return "no commands"
	}
	var parts []string
	for _, c := range commands {
		if c.Set != nil {
			c.Key = keyList(c.Set).String()
		}
		parts = append(parts, strings.TrimSpace(commandNames[c.Op]+" "+c.Key))
	}
	return strings.Join(parts, ", ")
}

func (sim *Simulation) describeFault(h *host, f fault) string {
	what := faultNames[f.kind]
	if f.kind.hasNoLength() {
		return what
	}
	switch f.kind {
	case faultDrift:
		return fmt.Sprintf("drift to %.6f times real time", f.speed)
	case faultSilence:
		return "silence on " + sim.describeLinks(sim.shape(h, f.pick))
	case faultPartition:
		what += " cuts " + sim.describeLinks(sim.shape(h, f.pick))
	case faultClog:
		what += fmt.Sprintf(" %v>%v", h, picked(f, sim.hosts))
	case faultSuspend:
		what += " " + picked(f, sim.clients).name()
	}
	return fmt.Sprintf("%s for %.3f s", what, f.long.Seconds())
}

// describeLinks writes n1>n2 for one direction and n1-n2 for both.
func (sim *Simulation) describeLinks(chosen func(from, to *host) bool) string {
	var links []string
	sim.network.each(func(from, to *host, _ *link) {
		switch {
		case !chosen(from, to):
		case !chosen(to, from):
			links = append(links, from.name+">"+to.name)
		case from.index < to.index:
			links = append(links, from.name+"-"+to.name)
		}
	})
	return cmp.Or(strings.Join(links, " "), "no link")
}

// traceSync traces the parts of a durable write that votes depend on.
func (h *host) traceSync(w *consensus.Write) {
	if w.Promised != (consensus.Ballot{}) {
		h.sim.trace.line(h.sim.now, h.name, "sync", "promised=%v", ballot(w.Promised))
	}
	if len(w.Entries) > 0 {
		h.sim.trace.line(h.sim.now, h.name, "sync", "entries=%v b=%v", slotsOf(w.Entries), ballot(w.Entries[0].Ballot))
	}
	if w.Snapshot != nil {
		h.sim.trace.line(h.sim.now, h.name, "sync", "snapshot=%d", w.Snapshot.Slot)
	}
}
