package transport

import (
	"log/slog"

	"ticketing/consensus"
	"ticketing/node"
)

// leaderLog logs the changes of leader. A planned change, and so each membership change, leaves the
// cluster without a leader for a moment too. That is no reason for a warning, unless it lasts. It is
// told from a loss by the pre-vote, which only an election after a loss has.
type leaderLog struct {
	log     *slog.Logger
	self    consensus.NodeID
	clock   func() consensus.MonotonicTime
	timeout consensus.MonotonicTime // of an election
	address func() string           // of the current leader

	current consensus.NodeID // who leads; 0: not known
	// warnAt is when the present time without a leader gets its warning; 0: it has had it, or there is a leader.
	warnAt consensus.MonotonicTime
	// doubtedUntil is an election timeout after this node last asked for a pre-vote, or granted one.
	doubtedUntil consensus.MonotonicTime
}

// observe takes the output of a round.
func (l *leaderLog) observe(out *node.Output) {
	for i := range out.Sends {
		if m := &out.Sends[i].Message; m.Type == consensus.MsgPreVote || m.Type == consensus.MsgPreVoteAnswer && m.Granted {
			l.doubtedUntil = l.clock() + l.timeout
		}
	}
	if out.Leader != l.current {
		l.current, l.warnAt = out.Leader, 0
		switch l.current {
		case 0:
			l.warnAt = l.clock() + l.timeout
		case l.self:
			l.log.Info("became leader")
		default:
			l.log.Info("following new leader", slog.Any("node", l.current), slog.String("address", l.address()))
		}
	}
	if l.warnAt == 0 {
		return
	}
	if now := l.clock(); now >= l.warnAt || now < l.doubtedUntil {
		l.warnAt = 0
		l.log.Warn("no leader")
	}
}
