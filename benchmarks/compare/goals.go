package main

import (
	"fmt"
	"slices"
)

// goal is a bound on how ticketd compares with a peer for the ordinary caller. It is a row of the tables, and can be run by its name.
type goal struct {
	name        string
	part        string
	load        load
	peer, title string // the peer's target, and its name for the tables
	figure      goalFigure
	must, aim   float64 // 0 if there is none
}

// goalFigure is the ratio that a goal bounds.
type goalFigure struct {
	of          func(pairing) float64
	unit        string
	lowerIsGood bool
}

var (
	rateRatio   = goalFigure{pairing.Ratio, "times the rate", false}
	timeRatio   = goalFigure{func(p pairing) float64 { return 1 / p.Ratio() }, "times as long", true}
	switchRatio = goalFigure{func(p pairing) float64 { return p.Ours.Switches / p.Peer.Switches }, "times the context switches", true}
)

var goals = []goal{
	{"go-alone", ordinaryGo, goAlone, "redis", redislock.title, rateRatio, 0.35, 0.6},
	{"go-relay", ordinaryGo, goAlone, "relay", "two bare relayed round trips", timeRatio, 0, 1.2},
	{"go-separate", ordinaryGo, goSeparate, "redis", redislock.title, rateRatio, 0.9, 1.5},
	{"go-shared", ordinaryGo, goMany, "redis", redislock.title, rateRatio, 2.5, 5},
	{"python-processes", ordinaryPython, pythonProcesses, "redis", "redis-py's `Lock` on Redis", rateRatio, 0, 1.2},
	{"java-one-key", ordinaryJava, javaOneKey, "redis", redisson.title, rateRatio, 0.9, 1.5},
	{"disk-switches", ordinaryDisk, goAlone, release130, "release 1.3.0", switchRatio, 0.7, 0.45},
	{"disk-alone", ordinaryDisk, goAlone, "sync", syncedWrites.title, timeRatio, 2, 1.3},
	{"disk-separate", ordinaryDisk, goSeparate, release130, "release 1.3.0", rateRatio, 1, 0},
	{"disk-separate-redis", ordinaryDisk, goSeparate, "redis", redislock.title, rateRatio, 0, 0.8},
}

// goalsNamed returns the goals that are named themselves, by their part, or by the group of all.
func goalsNamed(names []string) []goal {
	return slices.DeleteFunc(slices.Clone(goals), func(g goal) bool {
		return !slices.Contains(names, g.name) && !slices.Contains(names, g.part) && !slices.Contains(names, "ordinary")
	})
}

// goalNames are all names that goalsNamed knows.
func goalNames() []string {
	names := []string{"ordinary"}
	for _, g := range goals {
		if !slices.Contains(names, g.part) {
			names = append(names, g.part)
		}
		names = append(names, g.name)
	}
	return names
}

func (g goal) key() key { return key{g.part, g.load.name, g.peer, 0} }

// judge says whether value is within bound. A value that is not a number is not.
func (g goal) judge(kind string, value, bound float64) string {
	side, holds := "at least", value >= bound
	if g.figure.lowerIsGood {
		side, holds = "at most", value <= bound
	}
	switch {
	case bound == 0:
		return ""
	case holds:
		return fmt.Sprintf("; %s, %s %v: holds", kind, side, bound)
	}
	return fmt.Sprintf("; %s, %s %v: MISSED", kind, side, bound)
}

// verdicts has a line for each of goals, followed by the figures behind it.
func (all results) verdicts(goals []goal) (lines []string) {
	for _, g := range goals {
		p := all.against(g.key())
		if p == nil {
			lines = append(lines, g.name+": NOT MEASURED")
			continue
		}
		value := g.figure.of(*p)
		lines = append(lines, fmt.Sprintf("%s: %.3g %s%s%s", g.name, value, g.figure.unit, g.judge("must", value, g.must), g.judge("aim", value, g.aim)),
			"    "+p.line())
		if p.Peer.LeaderCPU > 0 {
			lines = append(lines, "    "+p.costsLine())
		}
	}
	return lines
}

// ordinaryLines are the latest figures of the goals, those in memory apart from those on disk.
func (all results) ordinaryLines() (inMemory, onDisk []recommendedLine) {
	for _, g := range goals {
		switch p := all.against(g.key()); {
		case p == nil:
		case g.part == ordinaryDisk:
			onDisk = append(onDisk, recommendedLine{*p, g.title})
		default:
			inMemory = append(inMemory, recommendedLine{*p, g.title})
		}
	}
	return inMemory, onDisk
}
