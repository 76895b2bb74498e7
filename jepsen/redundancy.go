package jepsen

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"ticketing/internal/api"
	"ticketing/internal/sleep"
)

// awaitRedundancy waits until the cluster would survive the loss of any one member. The checks ask for service only
// in calm phases, so they would pass a cluster that stops whenever a certain member is away.
func awaitRedundancy(ctx context.Context, c Cluster, note func(string)) error {
	deadline := time.Now().Add(redundancyPatience)
	for isFirst := true; ; isFirst = false {
		why := whyNotRedundant(statusesOf(ctx, c))
		switch {
		case why == "" || ctx.Err() != nil:
			return ctx.Err()
		case time.Now().After(deadline):
			return fmt.Errorf("the cluster would not survive the loss of a member: %s; \"ticket doctor\" says more", why)
		case isFirst:
			note(fmt.Sprintf("waiting up to %v until the cluster can lose a member: %s", redundancyPatience, why))
		}
		sleep.For(ctx, watchInterval)
	}
}

// whyNotRedundant returns "" if the leader knows that the cluster would survive the loss of any one member.
func whyNotRedundant(of map[int]api.Status) string {
	for _, s := range of {
		if s.Role != "leader" || !s.Ready {
			continue
		}
		a := api.Assess(&s)
		return sayIf(!a.SurvivesLoss, "%s", cmp.Or(a.Summary(), "it has too few voters"))
	}
	return "no leader is ready"
}

// checkRedundancy ends the run if its faults have left the cluster unable to lose a member. It comes after
// a calm phase, so that a cluster which does not serve again still shows its violation.
func (m *nemesis) checkRedundancy(ctx context.Context, round string) {
	err := awaitRedundancy(ctx, m.cluster, func(text string) { m.eventLog.logf("%s", text) })
	if err != nil && ctx.Err() == nil {
		m.failed("after "+round, err)
		m.abort()
	}
}
