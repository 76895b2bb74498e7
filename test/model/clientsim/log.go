package clientsim

import (
	"fmt"
	"strings"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node"
)

// One round of a member can apply a disconnect, a grant and a retry, and its table then no longer shows in which order. So
// the judge applies the log to a table of its own, one command at a time.

// replay is that table.
type replay struct {
	*lock.Table
	slot   consensus.Slot
	ballot consensus.Ballot          // of the leader that has proposed that slot
	conns  map[lock.Conn]*connection // those that the log has identified
}

// The commands of docs/internals/TABLE.md that are about a connection.
const (
	opIdentify   = 'N'
	opDisconnect = 'G'
)

type noOutcomes struct{}

func (noOutcomes) Outcome(*lock.Outcome) {}

// readLog is called whenever a member has applied entries, which have left it with that digest. The first to do so is
// nearly always the leader.
func (j *judge) readLog(entries []consensus.Chosen, digest node.Digest) {
	r := &j.replay
	for i := range entries {
		e := &entries[i]
		if e.Slot <= r.slot {
			continue
		}
		if e.Origin != r.ballot {
			j.surveyWays() // a new leader may grant keys before the next sample
		}
		if r.slot, r.ballot = e.Slot, e.Origin; e.Effective {
			j.readEntry(e)
		}
	}
	if digest.Slot == r.slot && digest.Hash != r.Digest() {
		panic(fmt.Sprintf("BUG: after slot %d, the judge's table is not the member's", r.slot))
	}
}

func (j *judge) readEntry(e *consensus.Chosen) {
	r, now := &j.replay, lock.Time(e.Now)
	if e.Kind == consensus.KindLeaderStart {
		r.Start(now, valid(lock.DecodeSettings(e.Payload)))
		j.table.term++
		j.readTable()
		return
	}
	r.Apply(now, nil, noOutcomes{})
	j.readTable()
	for _, command := range lock.Commands(e.Payload) {
		switch c := valid(lock.Decode(command))[0]; c.Op {
		case opIdentify:
			r.conns[c.Conn] = j.connectionAt(c.Address)
		case opDisconnect:
			if conn := r.conns[c.Conn]; conn != nil {
				conn.isGone = true
			}
		}
		r.Apply(now, command, noOutcomes{})
		j.readTable()
	}
}

func (j *judge) connectionAt(address string) *connection {
	return j.connections[strings.TrimSuffix(address, ":1")]
}

func valid[T any](decoded T, err error) T {
	if err != nil {
		panic(fmt.Sprintf("BUG: the log is not valid: %v", err))
	}
	return decoded
}
