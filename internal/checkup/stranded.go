package checkup

import (
	"fmt"
	"slices"
	"strings"

	"ticketing/internal/api"
)

// hostsNamed is how many hosts a finding lists. The members' statuses have the others.
const hostsNamed = 5

// strandedClients finds the hosts whose clients reach a follower and not the leader, and get no relay. The clients
// that a full leader turns away search in the same way, but then the network is fine, and the limit is reported.
func strandedClients(views []*api.Status) []api.Finding {
	members := views[0].Members
	i := slices.IndexFunc(members, func(m api.Member) bool { return m.Role == "leader" && m.Up })
	hosts := strandedHosts(views)
	if i < 0 || len(hosts) == 0 || members[i].RefusesClients {
		return nil
	}
	advice := "They get no locks, and lose those that they hold. They ask for no relay, or their errors say why it is refused. "
	if successor := mostReached(views); successor != 0 {
		advice += fmt.Sprintf(`Let %s lead, which they reach: "ticket member lead %d". `, views[0].NameNodes(successor), successor)
	}
	advice += fmt.Sprintf("Check the firewall and the route from there to %s, that they know this address, and that the leader accepts their secret", views[0].Leader)
	leader := members[i].Node
	return []api.Finding{finding(StrandedClients, api.Critical, []int{leader},
		fmt.Sprintf("clients on %s reach a follower, but not the leader, %s", nameHosts(hosts), views[0].NameNodes(leader)), advice)}
}

func nameHosts(hosts []string) string {
	if len(hosts) <= hostsNamed {
		return strings.Join(hosts, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(hosts[:hostsNamed], ", "), len(hosts)-hostsNamed)
}

func strandedHosts(views []*api.Status) (hosts []string) {
	for _, s := range views {
		if s.Leader == views[0].Leader { // the leader may have changed between two statuses
			hosts = append(hosts, s.StrandedHosts...)
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// mostReached returns the member that could lead and is reached by the most stranded hosts, or 0.
func mostReached(views []*api.Status) (node int) {
	most := 0
	for _, s := range views {
		m := views[0].Member(s.Node)
		if len(s.StrandedHosts) > most && m.Up && m.IsVoter() && fitToLead(&m, views) {
			node, most = s.Node, len(s.StrandedHosts)
		}
	}
	return node
}
