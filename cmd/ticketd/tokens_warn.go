package main

import (
	"context"
	"log/slog"
	"time"

	"ticketing/consensus"
	"ticketing/internal/sleep"
)

const (
	// fewTokens is half of what the highest --token-floor leaves.
	fewTokens = 1 << 52
	// tokenCheckInterval is how often warnAboutTokens looks whether it can tell yet.
	tokenCheckInterval = 250 * time.Millisecond
)

// tokenState is what warnAboutTokens needs to know of a node.
type tokenState struct {
	current    bool // the node has applied its log, and has a leader
	last, left uint64
}

// warnAboutTokens warns once if the tokens are running out, or are below the floor. Only
// the applied log shows that, and before the first grant another member's floor may still
// count, so it waits for both.
func warnAboutTokens(ctx context.Context, l *runningServer, floor uint64, log *slog.Logger) {
	for {
		s, err := onLoop(ctx, l, func() tokenState {
			n := l.replica.node.Status()
			follows := n.Consensus.Role == consensus.RoleFollower && n.Consensus.Leader != 0 && n.Consensus.Applied >= n.Consensus.Commit
			return tokenState{n.Serving || follows, n.LastToken, l.replica.node.TokensLeft()}
		})
		switch {
		case err != nil || !s.current:
		case s.left < fewTokens:
			log.Warn("tokens are running out because of an earlier --token-floor, and then every acquire gets busy; "+
				"see \"Tokens\" in CONCEPTS.md", "tokens_left", s.left)
			return
		case s.last >= floor:
			return
		case s.last != 0:
			log.Warn("--token-floor is ignored: it can't raise the tokens of a cluster that has issued one, "+
				"nor those of a standalone server before \"ticket upgrade\"", "floor", floor, "last_token", s.last)
			return
		}
		if !sleep.For(ctx, tokenCheckInterval) {
			return
		}
	}
}
