package checkup

import (
	"fmt"
	"strconv"
	"time"

	"ticketing/internal/api"
)

// disk finds a disk that is slow or nearly full. One that is full is left to fullDisks.
func disk(s *api.Status) (found []api.Finding) {
	d, timeout := s.Vitals.Disk, duration(s.Vitals.ElectionTimeoutS)
	if d == nil {
		return nil
	}
	const remedy = `Measure the disk with "ticketbench disk". If it is slow, move other writers off it, or the store to a faster one. If not, the machine is short of CPU`
	switch typical, peak := duration(d.SyncS), duration(d.SyncPeakS); {
	case typical > syncSlow:
		found = append(found, finding(SlowDisk, api.Warning, []int{s.Node},
			fmt.Sprintf("the disk of %s is slow: a synced write takes %v", name(s), typical), "Every grant waits for such a write. "+remedy))
	case syncsPerTimeout*peak > timeout:
		effect := "Clients wait meanwhile"
		if s.Cluster != "" {
			effect = fmt.Sprintf("A leader may lose its role over one that takes half of --election-timeout %v", timeout)
		}
		found = append(found, finding(SlowDisk, api.Warning, []int{s.Node},
			fmt.Sprintf("the disk of %s keeps stalling: several synced writes have taken %v or more in the last half minute", name(s), peak), effect+". "+remedy))
	}
	if !d.Full() && 100*d.FreeBytes < freeMinPercent*d.SizeBytes && d.FreeBytes < freeMinBytes {
		found = append(found, finding(DiskSpace, api.Warning, []int{s.Node},
			fmt.Sprintf("the disk of %s is nearly full: %d of %d MB are free", name(s), d.FreeBytes/1e6, d.SizeBytes/1e6),
			"The server exits when a write fails. Free up space, or enlarge the volume"))
	}
	return found
}

// roundTrips finds the members that take too long to answer one that leads, or tries to.
func roundTrips(views []*api.Status) (found []api.Finding) {
	reported := map[[2]int]bool{} // both ends have a figure if both have led
	for _, s := range views {
		for _, m := range s.Members {
			pair := [2]int{min(s.Node, m.Node), max(s.Node, m.Node)}
			if what, advice := judgeRoundTrip(&m, duration(s.Vitals.ElectionTimeoutS)); what != "" && !reported[pair] {
				reported[pair] = true
				found = append(found, finding(RoundTrips, api.Warning, pair[:], "a round trip between "+s.NameNodes(pair[:]...)+" "+what, advice))
			}
		}
	}
	return found
}

// judgeRoundTrip returns empty texts if all is well. It takes an election timeout only from the shortest round trip. The
// others can include many seconds in a queue, and a failover that lasts as long costs the holders their locks.
func judgeRoundTrip(m *api.Member, timeout time.Duration) (what, advice string) {
	const step = 100 * time.Millisecond
	took, shortest := duration(m.RoundTripS), duration(m.ShortestRoundTripS)
	tooLong := func(d time.Duration) string {
		return fmt.Sprintf("takes %v, which is too long for --election-timeout %v", d, timeout)
	}
	switch {
	case roundTripsPerTimeout*took <= timeout:
		return "", ""
	case m.ShortestRoundTripS == 0: // no answer was fast enough to tell
		return tooLong(took), "Check the link and the load of both. --election-timeout should be at least five times what ping shows between them"
	case roundTripsPerTimeout*shortest > timeout:
		return tooLong(shortest), fmt.Sprintf("Leaders may not last. Check the link and the load of both. "+
			"If they are that far apart, set --election-timeout to at least %v on all members", (roundTripsPerTimeout*shortest).Truncate(step)+step)
	case took > queuedFactor*shortest:
		return fmt.Sprintf("takes %v instead of %v, because messages wait in a queue", took, shortDuration(m.ShortestRoundTripS)),
			"The link is too narrow for the load or loses packets, or a member is too busy. Check the speed and the errors of their ports, and the load of both"
	}
	return "", ""
}

// limitTexts say what each limit counts, and what to do before it is reached.
var limitTexts = map[string]struct{ unit, advice string }{
	api.LimitKeys: {"keys", `At the limit, acquires of further keys are refused. See who has them with "ticket top", or raise --max-keys (in a cluster, on all members)`},
	api.LimitWaiters: {"waiters", `At the limit, acquires that would wait are refused. Look for a stuck holder with "ticket locks", ` +
		"or raise --max-waiters (in a cluster, on all members)"},
	api.LimitWaitersPerKey: {"waiters for one key", `At the limit, further acquires of that key are refused. Look for a stuck holder with "ticket locks", ` +
		"or raise --max-waiters-per-key (in a cluster, on all members)"},
	api.LimitHTTPWaiters: {"waiting HTTP calls", "At the limit, calls that would wait get 503. Spread them over the members, or raise --max-http-waiters"},
	api.LimitWatchers:    {"watchers", "At the limit, watchers of the name that has the most get 429. Spread them over the members, or raise --max-watchers"},
	api.LimitClientWatches: {"watches of client libraries", "At the limit, watchers of the name that has the most lose contact. " +
		"Look for a program that starts watches without end, or raise --max-client-watches (in a cluster, on all members)"},
	api.LimitConns: {"client connections", "At the limit, new clients are turned away. Look for a program that opens a client for each lock, " +
		"or raise --max-conns and the limit on open files"},
	api.LimitMemory: {"bytes of memory", "Near the limit the server spends its time on collecting garbage, and beyond it the kernel may kill it. " +
		"Give it more memory (the container's limit, or GOMEMLIMIT), or lower --max-keys and --max-waiters"},
}

func limits(s *api.Status) (found []api.Finding) {
	for _, l := range s.Vitals.Limits {
		found = append(found, Limit(s, l)...)
	}
	return found
}

// IsNear reports whether l is nearly reached.
func IsNear(l api.Limit) bool { return l.Max > 0 && float64(l.Used)*100 >= nearPercent*float64(l.Max) }

// Limit judges one limit of the server that gave s.
func Limit(s *api.Status, l api.Limit) []api.Finding {
	texts, known := limitTexts[l.Name]
	if !IsNear(l) {
		return nil
	}
	if !known { // the server is newer than this program
		texts.unit, texts.advice = "for --"+l.Name, "Raise the limit, or find out what uses it up"
	}
	severity, state := api.Warning, "is near"
	if l.Used >= l.Max {
		severity, state = api.Critical, "has reached"
	}
	return []api.Finding{finding(NearLimit, severity, []int{s.Node}, fmt.Sprintf("%s %s a limit: %d of %d %s", name(s), state, l.Used, l.Max, texts.unit), texts.advice)}
}

// FullTable says which acquires of all teams are refused because the table is at a limit, or returns "".
// s should be the leader's, since a cluster goes by its limits.
func FullTable(s *api.Status) string {
	reached := func(flag string, used int) bool {
		most, err := strconv.Atoi(s.Settings[flag])
		return err == nil && used >= most
	}
	switch {
	case reached(api.LimitKeys, s.Keys+s.Reserved):
		return "--max-keys is reached, so acquires of further keys are refused"
	case reached(api.LimitWaiters, s.Waiters):
		return "--max-waiters is reached, so acquires that would wait are refused"
	}
	return ""
}

// quotaTexts say what each quota refuses, and by which column "ticket top" finds the host.
var quotaTexts = map[string]struct{ refused, column string }{
	api.QuotaKeys:        {"acquires", "keys"},
	api.QuotaWaiters:     {"acquires that would wait", "waiters"},
	api.QuotaConnections: {"further connections", "connections"},
}

// Quotas finds the names that are at a quota, or near one. That is never critical: it is how the other
// teams are kept working.
func Quotas(s *api.Status) (found []api.Finding) {
	for _, q := range s.Vitals.Quotas {
		state := "is near"
		switch {
		case q.Used >= q.Max:
			state = "has reached"
		case q.Refusing:
			state = "has in the last minute reached"
		case !IsNear(api.Limit{Used: q.Used, Max: q.Max}):
			continue
		}
		advice := "Raise it in the rights file, or find out what uses it up"
		if texts, known := quotaTexts[q.Quota]; known { // the server may be newer than this program
			advice = fmt.Sprintf(`At the quota, its %s are refused. Find its hosts with "ticket top --sort %s", or raise %s in the rights file`,
				texts.refused, texts.column, q.Quota)
		}
		found = append(found, finding(NearQuota, api.Warning, []int{s.Node},
			fmt.Sprintf("the name %s %s its quota on %s: it uses %d, and %s is %d", q.Name, state, name(s), q.Used, q.Quota, q.Max), advice))
	}
	return found
}
