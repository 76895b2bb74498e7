package checkup

import (
	"fmt"

	"ticketing/internal/api"
)

// maxLeases compares --max-lease, which is not among Status.Settings.
func maxLeases(views []*api.Status) []api.Finding {
	limits := map[int]string{}
	for _, s := range views {
		limits[s.Node] = api.NotSet
		if s.MaxLeaseS > 0 {
			limits[s.Node] = duration(s.MaxLeaseS).String()
		}
	}
	text, nodes := difference(views[0], limits)
	if text == "" {
		return nil
	}
	return []api.Finding{finding(SettingsDiffer, api.Warning, nodes, "the members differ in --max-lease: "+text,
		"Only the leader's limit counts, so a waiting period may be too short. Give all the same value, and restart one at a time")}
}

// LowestMaxLease returns the lowest --max-lease of any member in seconds, or 0 if none has the flag.
func LowestMaxLease(views []*api.Status) (lowest float64) {
	for _, s := range views {
		if s.MaxLeaseS > 0 && (lowest == 0 || s.MaxLeaseS < lowest) {
			lowest = s.MaxLeaseS
		}
	}
	return lowest
}

// LongestLease judges the lock that has the most time left.
func LongestLease(longest api.Lock, maxLeaseS float64) []api.Finding {
	if duration(longest.RemainingS) <= duration(maxLeaseS) {
		return nil
	}
	// The key is left out, because findings go into bug reports.
	return []api.Finding{finding(LeaseTooLong, api.Warning, nil,
		fmt.Sprintf("a lease has %v left, which is more than --max-lease %v", duration(longest.RemainingS), duration(maxLeaseS)),
		`Until it has ended, a waiting period of --max-lease is too short, so keep --grant-after above it. `+
			`Find it with "ticket locks", and shorten its client's lease`)}
}
