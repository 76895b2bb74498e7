package checkup

import (
	"fmt"
	"slices"

	"ticketing/internal/api"
)

// Relays notes the hosts that are served through a follower. Their clients have no error to report, so nothing else
// would show a wrong firewall.
func Relays(views []*api.Status) []api.Finding {
	hosts := relayedHosts(views)
	if len(hosts) == 0 {
		return nil
	}
	var nodes []int
	for _, s := range views {
		if slices.ContainsFunc(s.RelayedHosts, func(host string) bool { return isAmong(hosts, host) }) {
			nodes = append(nodes, s.Node)
		}
	}
	slices.Sort(nodes)
	return []api.Finding{finding(RelayedClients, api.Note, slices.Compact(nodes),
		fmt.Sprintf("clients on %s have been served through a follower in the last minute", nameHosts(hosts)),
		"That can hide a wrong firewall. Check the firewall and the route from there to the leader, and that the clients know all members")}
}

// relayedHosts are in alphabetical order. They leave out a host that is also stranded, because that must not be called served.
func relayedHosts(views []*api.Status) (hosts []string) {
	for _, s := range views {
		hosts = append(hosts, s.RelayedHosts...)
	}
	slices.Sort(hosts)
	stranded := strandedHosts(views)
	return slices.DeleteFunc(slices.Compact(hosts), func(host string) bool { return isAmong(stranded, host) })
}

func isAmong(sorted []string, host string) bool {
	_, found := slices.BinarySearch(sorted, host)
	return found
}
