package node

import (
	"bytes"
	"slices"

	"ticketing/consensus"
)

// pending holds this leader's commands until they are applied.
type pending struct {
	// Commands move from filling through full to proposed, and never overtake each other.
	proposed []proposal // in the log and not applied yet, by slot
	full     [][]byte   // each has entryBytes or more, and waits to become one entry
	filling  []byte     // the newest commands
	// Offsets in the stream of all commands: how many bytes have been added, taken for an
	// entry, and applied or given up. Always settled <= taken <= added, and none goes back.
	added, taken, settled uint64
	// inspectsUntil is the offset behind the last commands that may have an inspect among them. Only
	// entries that begin before it are searched for any, so that other requests do not pay for that.
	inspectsUntil uint64

	reuse bool   // Config.ReuseEntries
	spare []byte // with reuse, the payload that was applied last, or nil
}

// proposal is an entry that this node has proposed.
type proposal struct {
	slot    consensus.Slot
	at      consensus.MonotonicTime
	payload []byte
	end     uint64 // the value of pending.taken after its commands
}

// unproposedBytes is how much waits to be proposed.
func (p *pending) unproposedBytes() int { return int(p.added - p.taken) }

// unsettledBytes is how much has been added and is not applied yet.
func (p *pending) unsettledBytes() int { return int(p.added - p.settled) }

// add gives whole commands their place behind all others.
func (p *pending) add(commands []byte) {
	if len(p.filling) >= entryBytes {
		p.full = append(p.full, slices.Clone(p.filling))
		p.filling = p.filling[:0]
	}
	p.filling = append(p.filling, commands...)
	p.added += uint64(len(commands))
}

// addRun is add for the commands of a client.
func (p *pending) addRun(commands []byte, hasInspects bool) {
	p.add(commands)
	if hasInspects {
		p.inspectsUntil = p.added
	}
}

// propose makes an entry of the oldest commands, followed by extra. It returns their inspects, which
// it leaves out.
func (p *pending) propose(core *consensus.Core, now consensus.MonotonicTime, extra []byte) (slot consensus.Slot, commandBytes int, inspects []byte) {
	payload := p.takePayload(extra)
	commandBytes = len(payload) - len(extra)
	if p.taken < p.inspectsUntil {
		payload, inspects = p.splitInspects(payload)
	}
	slot = core.Propose(payload)
	p.taken += uint64(commandBytes)
	p.proposed = append(p.proposed, proposal{slot, now, payload, p.taken})
	return slot, commandBytes, inspects
}

// takePayload removes the oldest commands, and returns them followed by extra. A cluster's log keeps
// a payload for long and accounts for its length only, so it gets a copy without spare capacity.
// With reuse, two buffers take turns, which leaves no garbage and keeps them in the cache.
func (p *pending) takePayload(extra []byte) []byte {
	commands := p.filling
	switch {
	case len(p.full) > 0:
		commands, p.full[0] = p.full[0], nil
		p.full = p.full[1:]
	case p.reuse:
		p.filling, p.spare = p.spare[:0], nil
		return append(commands, extra...)
	default:
		p.filling = p.filling[:0]
	}
	return bytes.Join([][]byte{commands, extra}, nil)
}

// applied forgets the proposals up to a slot.
func (p *pending) applied(upTo consensus.Slot) {
	done := 0
	for ; done < len(p.proposed) && p.proposed[done].slot <= upTo; done++ {
		p.settled = p.proposed[done].end
		if p.reuse {
			p.spare = p.proposed[done].payload
		}
	}
	p.proposed = slices.Delete(p.proposed, 0, done)
}

// clear gives up all commands.
func (p *pending) clear() {
	*p = pending{added: p.added, taken: p.added, settled: p.added, reuse: p.reuse}
}
