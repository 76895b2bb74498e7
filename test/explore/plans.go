package explore

import (
	"errors"
	"io/fs"
)

// The scenarios that explorations start from.
const (
	settledLeader = "cluster 3\ncampaign 1\nsettle"
	// The next chosen entry starts a snapshot, which then replaces the log.
	snapshotDue = "cluster 3 snapshot=2 kept=1\ncampaign 1\nsettle"
)

func fromSettledLeader(b budget) Exploration { return completely("settled leader", settledLeader, b) }

// The tests name these, since each finds some mutation.
var (
	rivalLeaders     = fromSettledLeader(budget{campaigns: 2, proposals: 1})
	lostProposal     = fromSettledLeader(budget{campaigns: 1, proposals: 1, crashes: 1})
	lateHeartbeat    = fromSettledLeader(budget{campaigns: 1, proposals: 1, heartbeats: 1})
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
	}
}

// Large returns explorations that take minutes, some of them around the scenario files in a folder.
func Large(scenarios fs.FS) ([]Exploration, error) {
	list := append(Small(),
		lateHeartbeat, lostProposal, compactedPromise,
		fromSettledLeader(budget{campaigns: 1, raises: 1}),
		fromSettledLeader(budget{campaigns: 2, crashes: 1}),
		rivalLeaders)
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
	return list, nil
}
