package checkup

import (
	"fmt"
	"slices"
	"strings"

	"ticketing/internal/api"
)

// DifferentClusters reports whether two members are known to belong to different clusters. The
// fingerprint cannot settle that, because a repeated "ticketd init" and a recovery both keep it.
func DifferentClusters(a, b *api.Status) bool {
	switch {
	case a.Fingerprint != b.Fingerprint:
		return true
	case a.ClusterID != "" && b.ClusterID != "":
		return a.ClusterID != b.ClusterID
	}
	// Two lists of one cluster have a store in common, even if one of them lags by some changes.
	ours, theirs := currentStores(a), currentStores(b)
	return ours != nil && theirs != nil && !slices.ContainsFunc(ours, func(store string) bool { return slices.Contains(theirs, store) })
}

// currentStores returns the stores of the list in force. It returns nil for a member whose list says
// nothing about its cluster, because it may be joining or may have left long ago.
func currentStores(s *api.Status) (stores []string) {
	if !s.Ready && s.ClaimedBy == nil {
		return nil
	}
	for _, m := range s.Members {
		if m.Store != "" {
			stores = append(stores, m.Store)
		}
	}
	return stores
}

// Server is a status, and the address that gave it.
type Server struct {
	Address string
	*api.Status
}

// SplitBrain finds servers that belong to different clusters of the same name. The first server is
// of the cluster that is given to Examine.
func SplitBrain(servers []Server) []api.Finding {
	for _, one := range servers {
		var others []string
		for _, s := range servers {
			if s.isRivalOf(one) {
				others = append(others, s.describe())
			}
		}
		if others == nil {
			continue
		}
		slices.Sort(others)
		advice := `Find out which one has your locks, and stop the other. Keep all stores, and read "Two clusters of one name" in the manual`
		if !slices.ContainsFunc(servers, func(s Server) bool { return s.Memory == nil }) {
			advice = "Find out which one has your locks, and stop the other. Give all machines the same --members, and run one process for each entry"
		}
		found := []api.Finding{finding(TwoClusters, api.Critical, nil,
			fmt.Sprintf("two clusters are named %s, so a key can have two holders: %s is not in one cluster with %s",
				one.Cluster, one.describe(), strings.Join(slices.Compact(others), " and ")),
			advice)}
		if i := slices.IndexFunc(servers, func(s Server) bool { return s.ClaimedBy != nil && s.isRivalOf(servers[0]) }); i >= 0 {
			found = append(found, claim(servers[i].Status, "the server at "+servers[i].Address)...)
		}
		return found
	}
	return nil
}

func (s Server) isRivalOf(other Server) bool {
	// A member in memory that was cut off during a loss stays in the old cluster until it hears of the new one, and grants nothing.
	if s.Memory != nil && other.Memory != nil && s.Fingerprint == other.Fingerprint && !(s.Ready && other.Ready) {
		return false
	}
	return s.Cluster != "" && s.Cluster == other.Cluster && DifferentClusters(s.Status, other.Status)
}

func (s Server) describe() string {
	return fmt.Sprintf("%s (node %d of %d)", s.Address, s.Node, len(s.Members))
}

// ExplainClaim says why a sole voter grants nothing, and what to do. The texts call it by the name server.
func ExplainClaim(c *api.Claim, server string) (what, advice string) {
	dialler, former, remove := "a member", "its former member", ""
	if c.Node != 0 {
		dialler, former = fmt.Sprintf("node %d (store %s)", c.Node, c.Store), fmt.Sprint("node ", c.DialledAs)
	}
	what = fmt.Sprintf("%s grants nothing, because %s of another cluster of its name has dialled it", server, dialler)
	if c.Host != "" {
		what += " from " + c.Host
	}
	if c.File != "" {
		remove = "remove the file " + c.File + ", "
	}
	return what, "if that cluster is the stray one, stop all its members, " + remove + "and restart this server, which keeps all its locks; " +
		`if "ticketd init" was repeated on this server by mistake, stop it, and start it with --members and a new data directory, to replace ` + former
}

// claim is what a sole voter itself knows of a second cluster.
func claim(s *api.Status, server string) []api.Finding {
	if s.ClaimedBy == nil {
		return nil
	}
	what, advice := ExplainClaim(s.ClaimedBy, server)
	return []api.Finding{finding(TwoClusters, api.Critical, []int{s.Node}, what, advice)}
}
