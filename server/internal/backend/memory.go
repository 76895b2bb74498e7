package backend

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"ticketing/consensus"
	"ticketing/internal/api"
	"ticketing/internal/memorycluster"
	"ticketing/node"
)

// Memory is what the process of a member in memory knows beyond its node. Any goroutine may call the functions.
type Memory struct {
	Status func() memorycluster.Status
	// TokensAhead returns how long the clock's seed takes to reach a token, or 0 if it has.
	TokensAhead func(token uint64) time.Duration
}

// ready returns nil if the member has a leader and its vote, so that an update may go on to the next member.
func (m *Memory) ready(n *node.Status) error {
	switch s := m.Status(); {
	case s.LeavesIn > 0:
		return fmt.Errorf("no leader: unless the other members come back within %v, all locks are given up and a new cluster is founded",
			s.LeavesIn.Round(time.Second))
	case n.Consensus.Leader == 0:
		return errors.New("no leader")
	case n.Consensus.Role == consensus.RoleLeader && !n.Serving:
		return errors.New("leader has lost contact with a majority")
	case !s.Votes:
		return errors.New("not a voting member yet: catching up with the leader")
	}
	return nil
}

// describe needs the Members and the LastToken of status.
func (m *Memory) describe(status *api.Status) *api.Memory {
	s := m.Status()
	shown := &api.Memory{
		Quorum: s.Quorum, SpareVotes: -s.Quorum, StopHeldBack: s.StopHeldBack, GivesUpInS: s.LeavesIn.Seconds(),
		OtherSettingsAt: s.OtherSettingsAt, LossesTotal: s.Losses, TokensAheadS: m.TokensAhead(status.LastToken).Seconds(),
	}
	for _, voter := range api.Voters(status.Members) {
		if voter.Up && voter.Condition != api.ConditionStopping && voter.Condition != api.ConditionLearner {
			shown.SpareVotes++
		}
	}
	if s.Losses > 0 {
		shown.LastLoss = &api.Loss{What: s.LastLoss, AgoS: s.LastLossAgo.Seconds()}
	}
	return shown
}

func writeMemoryMetrics(w io.Writer, m *api.Memory) {
	metrics.WriteGaugeFloat64(w, "ticketd_memory_spare_votes", float64(m.SpareVotes))
	metrics.WriteCounterUint64(w, "ticketd_memory_losses_total", m.LossesTotal)
	metrics.WriteGaugeFloat64(w, "ticketd_memory_tokens_ahead_seconds", m.TokensAheadS)
}
