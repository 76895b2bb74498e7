package transport

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"ticketing/consensus"
	"ticketing/node"
)

func TestOnlyALostLeaderOrALongChangeIsAWarning(t *testing.T) {
	sent := map[string]consensus.Message{
		"ask":   {Type: consensus.MsgPreVote},
		"grant": {Type: consensus.MsgPreVoteAnswer, Granted: true},
		"deny":  {Type: consensus.MsgPreVoteAnswer},
	}
	// Each word is a round: a digit is the leader from then on, and "..." is an election timeout.
	for rounds, want := range map[string]int{
		"1 0 1 0 2 ...":       0,
		"2 deny 0 2":          0,
		"2 grant ... 0 2":     0,
		"ask ... ask 2":       0, // it has only just started
		"2 0 ask ask ... 3":   1,
		"2 grant 0 3":         1,
		"2 0 grant 3":         1,
		"1 0 ... ...":         1,
		"2 0 ask 3 ... 0 ask": 2,
	} {
		var text strings.Builder
		var out node.Output
		now := consensus.MonotonicTime(1)
		l := leaderLog{
			log: slog.New(slog.NewTextHandler(&text, nil)), self: 1, address: func() string { return "b.example:5226" },
			clock: func() consensus.MonotonicTime { return now }, timeout: consensus.MonotonicTime(time.Second),
		}
		for round := range strings.FieldsSeq(rounds) {
			out.Sends = nil
			if m, ok := sent[round]; ok {
				out.Sends = []consensus.Send{{To: 3, Message: m}}
			} else if round == "..." {
				now += consensus.MonotonicTime(time.Second)
			} else {
				out.Leader = consensus.NodeID(round[0] - '0')
			}
			l.observe(&out)
		}
		if got := strings.Count(text.String(), `level=WARN msg="no leader"`); got != want {
			t.Errorf("%s: %d warnings, want %d:\n%s", rounds, got, want, &text)
		}
		if strings.Count(text.String(), "following new leader") != strings.Count(text.String(), "b.example") {
			t.Errorf("%s: a leader is named only by its number:\n%s", rounds, &text)
		}
	}
}
