package api

import (
	"fmt"
	"slices"
	"strings"
)

// Assessment says how a cluster would cope with a failure.
type Assessment struct {
	// Faults are what is known to be wrong, worst first.
	Faults []Fault
	// SurvivesLoss is true if, whichever voter is lost, another can lead a healthy majority.
	SurvivesLoss bool
	// Doubt says why SurvivesLoss is false although no fault is known. It is empty otherwise.
	Doubt string
}

// Fault is one thing that is wrong with some members. The texts begin in lower case.
type Fault struct {
	Kind        string // a Member.Condition, or one of the constants below
	Nodes       []int
	Title, What string
	ForS        float64 // for how long it has been seen; 0: not known
}

// memberFaults are the faults of single members, worst first. In the texts, %s is the members.
var memberFaults = []struct {
	state, title, one, several string
}{
	{ConditionStoreLost, "without a store", "%s has lost its store", "%s have lost their stores"},
	{ConditionDiskHung, "stalled", "the disk of %s hangs", "the disks of %s hang"},
	{FaultDown, "down", "%s does not answer", "%s do not answer"},
	{FaultDiskFull, "out of disk space", "the disk of %s has no room for its next log file", "the disks of %s have no room for their next log files"},
	{FaultApplicant, "waiting", "%s waits to become a member", "%s wait to become members"},
	{ConditionStopping, "stopping", "%s is stopping", "%s are stopping"},
	{ConditionLearner, "joining", "%s does not vote yet", "%s do not vote yet"},
	{ConditionBehind, "behind", "%s is behind", "%s are behind"},
}

// The kinds of Fault that are no condition of a member.
const (
	FaultDown      = "down"
	FaultDiskFull  = "disk_full"
	FaultApplicant = "applicant"
	FaultLink      = "link"
	FaultTwoVoters = "two_voters"
	FaultChange    = "change"
)

// state returns the worst that is known about a member, or "" if it is healthy.
func (m *Member) state() string {
	switch {
	case m.Condition == ConditionStoreLost, m.Condition == ConditionDiskHung:
		return m.Condition // it may be why the member does not answer
	case m.Applicant:
		return FaultApplicant
	case !m.Up:
		return FaultDown
	case m.DiskFull:
		return FaultDiskFull
	case m.Role == "learner", !m.IsVoter():
		return ConditionLearner
	}
	return m.Condition
}

// Electorate returns the members of which a quorum is needed, and the size of that quorum. On disk these are the voters:
// no learner or spare can cost the majority, or save it. In memory, a member counts also while it has no vote.
func (s *Status) Electorate() (members []Member, quorum int) {
	if s.Memory != nil {
		return slices.Clone(s.Members), s.Memory.Quorum
	}
	members = Voters(s.Members)
	return members, len(members)/2 + 1
}

// Assess judges a cluster by what one of its members knows.
func Assess(s *Status) Assessment {
	members, quorum := s.Electorate()
	change := s.Change
	// During a change, a majority of two lists is needed, and this looks at only one of them.
	a := Assessment{Faults: slices.Concat(faultsOfMembers(s, members), faultsOfLinks(s, members), faultsOfList(members, change)), SurvivesLoss: change == nil}
	var unreported []Member
	for _, m := range members {
		a.SurvivesLoss = a.SurvivesLoss && survivesWithout(members, quorum, m.Node)
		if m.Unreported {
			unreported = append(unreported, m)
		}
	}
	if !a.SurvivesLoss && a.Faults == nil && len(unreported) > 1 {
		a.Doubt = "it is unknown whether " + s.NameNodes(numbers(unreported)...) + " reach each other"
	}
	return a
}

// Has reports whether there is a fault of that kind.
func (a *Assessment) Has(kind string) bool {
	return slices.ContainsFunc(a.Faults, func(f Fault) bool { return f.Kind == kind })
}

// Summary lists the faults, or else gives the doubt. It is empty if all is well.
func (a *Assessment) Summary() string {
	var texts []string
	for _, f := range a.Faults {
		texts = append(texts, f.What)
	}
	return strings.Join(texts, ", and ") + a.Doubt
}

func faultsOfMembers(s *Status, members []Member) (faults []Fault) {
	for _, kind := range memberFaults {
		sick := slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return m.state() != kind.state })
		if len(sick) == 0 {
			continue
		}
		text, forS := kind.one, sick[0].DownS
		for _, m := range sick[1:] {
			text, forS = kind.several, min(forS, m.DownS)
		}
		nodes := numbers(sick)
		names := s.NameNodes(nodes...)
		faults = append(faults, Fault{kind.state, nodes, names + " " + kind.title, fmt.Sprintf(text, names), forS})
	}
	return faults
}

// faultsOfLinks leaves out members that are down, which nobody is expected to reach.
func faultsOfLinks(s *Status, members []Member) (faults []Fault) {
	for i, a := range members {
		for _, b := range members[i+1:] {
			if a.Up && b.Up && separated(&a, &b) {
				nodes := []int{a.Node, b.Node}
				pair := s.NameNodes(nodes...)
				faults = append(faults, Fault{Kind: FaultLink, Nodes: nodes, Title: pair + " disconnected", What: pair + " do not reach each other"})
			}
		}
	}
	return faults
}

// faultsOfList does not count a sole voter as a fault. Like a standalone server, that is a
// choice, whereas two voters fail more often than one.
func faultsOfList(voters []Member, change *Change) (faults []Fault) {
	if len(voters) == 2 {
		faults = append(faults, Fault{Kind: FaultTwoVoters, Title: "only two voters", What: "there are only two voters, so both are needed"})
	}
	if change != nil {
		faults = append(faults, Fault{Kind: FaultChange, Title: "members changing", What: "a change of the members is under way (" + change.What + ")"})
	}
	return faults
}

// separated needs the word of only one side: a member reaches another if it gets answers,
// and that takes both directions.
func separated(a, b *Member) bool {
	return slices.Contains(a.Unreached, b.Node) || slices.Contains(b.Unreached, a.Node)
}

// survivesWithout reports whether some healthy member is known to reach a healthy majority.
func survivesWithout(members []Member, quorum, lost int) bool {
	voters := slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return m.Node == lost || m.state() != "" })
	return slices.ContainsFunc(voters, func(leader Member) bool {
		votes := 0
		for _, m := range voters {
			if m.Node == leader.Node || !separated(&leader, &m) && !(leader.Unreported && m.Unreported) {
				votes++
			}
		}
		return votes >= quorum
	})
}

func numbers(members []Member) (nodes []int) {
	for _, m := range members {
		nodes = append(nodes, m.Node)
	}
	return nodes
}
