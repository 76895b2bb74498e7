package explore

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
)

// The scenarios that explorations start from.
const (
	settledLeader = "cluster 3\ncampaign 1\nsettle"
	// The next chosen entry starts a snapshot, which then replaces the log.
	snapshotDue = "cluster 3 snapshot=2 kept=1\ncampaign 1\nsettle"
)

// inPlace returns a scenario that ends with member 1 leading a list such as "1,2,3+4", with all
// learners caught up and no time passed.
func inPlace(list string) string {
	machines := strings.Count(list, ",") + strings.Count(list, "+") + 1
	founders := min(machines, 3)
	text := fmt.Sprintf("cluster %d stores\nsettle\ncampaign 1\nsettle\n", founders)
	join := ""
	for n := founders + 1; n <= machines; n++ {
		text += fmt.Sprintf("machine %d\n", n)
		join += fmt.Sprintf("join %d 1\n", n)
	}
	return text + "change 1 " + list + " frozen\nsettle\n" + join + "settle\nbeat 1\nsettle"
}

func fromSettledLeader(b budget) Exploration { return completely("settled leader", settledLeader, b) }

// The tests name these.
var (
	rivalLeaders     = fromSettledLeader(budget{campaigns: 2, proposals: 1}).withoutLateRefusals()
	lostProposal     = fromSettledLeader(budget{campaigns: 1, proposals: 1, crashes: 1})
	lateHeartbeat    = fromSettledLeader(budget{campaigns: 1, proposals: 1, heartbeats: 1})
	swap             = changing("1,2,3+4", "1,2,4+3", budget{})
	rivalOfDemotion  = changing("1,2,3", "1,2+3", budget{campaigns: 1})
	twoSwaps         = changingTwice("1,2,3+4", "1,2,4+3", "2,3,4+1", 1)
	growAndShrink    = changingTwice("1,2,3+4,5", "1,2,3,4,5", "2,4,5", 1)
	compactedPromise = completely("snapshot due", snapshotDue, budget{campaigns: 1, proposals: 1})
)

// Small returns explorations that take seconds.
func Small() []Exploration {
	return []Exploration{
		fromSettledLeader(budget{campaigns: 1, crashes: 1}),
		fromSettledLeader(budget{campaigns: 1, proposals: 1}),
		fromSettledLeader(budget{raises: 1, proposals: 1}),
		fromSettledLeader(budget{handOvers: 1, campaigns: 1, proposals: 1}),
		around("snapshot due", snapshotDue, 2),
		swap,
		changing("1+2,3", "1,2,3", budget{campaigns: 1}),
	}
}

// Large returns explorations that take minutes, some of them around the scenario files in a folder.
func Large(scenarios fs.FS) ([]Exploration, error) {
	list := append(Small(), twoSwaps, growAndShrink)
	names, _ := fs.Glob(scenarios, "*.txt") // it fails only for a bad pattern
	if len(names) == 0 {
		return nil, errors.New("there are no scenario files")
	}
	for _, name := range names {
		text, err := fs.ReadFile(scenarios, name)
		if err != nil {
			return nil, err
		}
		list = append(list, around(name, string(text), 1))
	}
	return append(list,
		rivalOfDemotion,
		changing("1,2+3", "1,2,3", budget{campaigns: 1}),
		changing("1,2,3", "1,2", budget{campaigns: 1}),
		changing("1,2,3+4,5", "1,2,3,4,5", budget{}),
		lateHeartbeat, lostProposal, compactedPromise,
		fromSettledLeader(budget{campaigns: 1, raises: 1}),
		fromSettledLeader(budget{campaigns: 2, crashes: 1}).withoutLateRefusals(),
		rivalLeaders,
	), nil
}
