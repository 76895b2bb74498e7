package checkup

import (
	"slices"
	"time"

	"ticketing/internal/api"
)

// MissingWaitingPeriod finds a cluster that would grant at once after the loss of all its disks. One member with
// a waiting period is enough, because the founders take the longest. Examine reports that the others differ.
func MissingWaitingPeriod(views []*api.Status) []api.Finding {
	if views[0].Cluster == "" || slices.ContainsFunc(views, hasWaitingPeriod) {
		return nil
	}
	return []api.Finding{finding(NoWaitingPeriod, api.Note, nil,
		"if all disks are ever lost, this cluster has no waiting period: it starts again empty, and grants keys that are still held",
		"Give all members --grant-after with the longest lease that your clients use, or --max-lease, and restart one at a time")}
}

func hasWaitingPeriod(s *api.Status) bool {
	grantAfter, _ := time.ParseDuration(s.Settings[api.SettingGrantAfter])
	return grantAfter > 0 || s.MaxLeaseS > 0
}
