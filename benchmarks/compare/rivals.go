package main

import "fmt"

// The group "rivals" puts each client beside the lock on Redis that its users would take otherwise.
const (
	rivalsGo         = "rivals-go"
	rivalsJava       = "rivals-java"
	rivalsPython     = "rivals-python"
	rivalsTypeScript = "rivals-typescript"
)

// pipelinedRedis is the target of a Redis whose client shares a connection among its goroutines, as ours does.
const pipelinedRedis = "pipelined-redis"

// The programs that load a server. Those that end with a space need the name of a library.
const (
	ourGoArgs      = " -keys=own do"
	ourGoLoad      = "bin/ours" + ourGoArgs
	theirGoLoad    = "bin/rivals -keys=own "
	javaLoad       = "java Load "
	pythonLoad     = "python3 -B benchmarks/clients/python/load.py "
	typescriptLoad = "node benchmarks/clients/typescript/load.js "
)

// javaWarmUps is high because the JVM compiles a method only after many calls.
const javaWarmUps = 15

// The flags of these loads are the modes of benchmarks/clients/README.md.
var (
	goAlone         = load{"one caller", 1, 1, 0, ""}
	goMany          = load{"64 goroutines", 1, 64, 0, ""}
	goSeparate      = load{"64 separate clients", 1, 64, 0, "own-clients"}
	goContending    = load{"16 separate clients", 1, 16, 0, "contending"}
	javaMany        = load{"64 Java threads", 1, 64, 0, ""}
	javaOneKey      = load{"64 Java threads on one key", 1, 64, 0, "one-key"}
	pythonProcesses = load{"16 Python processes", 1, 16, 0, "processes"}
	nodeMany        = load{"64 callers in Node", 1, 64, 0, ""}
)

// rival is a server together with the library that loads it.
type rival struct{ target, title string }

var (
	redislock = rival{"redis", "one Redis, redislock"}
	rueidis   = rival{pipelinedRedis, "one Redis, rueidis"}
	redisson  = rival{"redis", "one Redis, Redisson"}
	redisPy   = rival{"redis", "one Redis, redis-py"}
	redlock   = rival{"redis", "one Redis, redlock"}
)

// matchups are the rows of the table. They say what is measured, so nothing is measured that it does not show.
var matchups = []struct {
	part  string
	load  load
	rival rival
}{
	{rivalsGo, goAlone, redislock},
	{rivalsGo, goSeparate, redislock},
	{rivalsGo, goMany, rueidis},
	{rivalsJava, javaMany, redisson},
	{rivalsJava, javaOneKey, redisson},
	{rivalsPython, pythonProcesses, redisPy},
	{rivalsTypeScript, nodeMany, redlock},
}

func (c *comparison) rivalParts() []part {
	sides := func(language, ours, theirs string, warmUps int) []*server {
		return []*server{c.loadedBy(c.secureCluster("ticketd"), language, ours, warmUps), c.loadedBy(c.oneRedis(), language, theirs, warmUps)}
	}
	pipelined := c.loadedBy(c.oneRedis(), "go", theirGoLoad+"rueidis", 1)
	pipelined.target = pipelinedRedis
	return []part{
		c.rivalPart(rivalsGo, append(sides("go", ourGoLoad, theirGoLoad+"redislock", 1), pipelined)),
		c.rivalPart(rivalsJava, sides("java", javaLoad+"ticketlock", javaLoad+"redisson", javaWarmUps)),
		c.rivalPart(rivalsPython, sides("python", pythonLoad+"ticketlock", pythonLoad+"redis-py", 3)),
		c.rivalPart(rivalsTypeScript, sides("typescript", typescriptLoad+"ticketlock", typescriptLoad+"redlock", 3)),
	}
}

// rivalPart gives each server the loads of its rows.
func (c *comparison) rivalPart(name string, servers []*server) part {
	for _, s := range servers {
		for _, m := range matchups {
			if m.part == name && (s.target == "ticketd" || s.target == m.rival.target) {
				s.loads = append(s.loads, m.load)
			}
		}
	}
	return part{name, besideRivals, c.completeRounds, pinned(servers)}
}

// rivalRow is a row of a table with its figures.
type rivalRow struct {
	pairing
	Rival string
}

// rivalRows has the latest figures of those matchups that were measured.
func (all results) rivalRows() (rows []rivalRow) {
	for _, m := range matchups {
		sides := all.latest(key{m.part, m.load.name, "ticketd"}, key{m.part, m.load.name, m.rival.target})
		if sides != nil {
			rows = append(rows, rivalRow{pairing{sides[0], sides[1]}, m.rival.title})
		}
	}
	return rows
}

// lines are for the terminal.
func (r rivalRow) lines() string {
	middle := r.MiddleHalf()
	text := fmt.Sprintf("%s, against %s: %s / %s pairs/s = %s; middle half: %.2f to %.2f",
		r.Ours.Load, r.Rival, thousands(r.Ours.PairsPerSec), thousands(r.Peer.PairsPerSec), r.Verdict(), middle.Low, middle.High)
	if r.Ours.costs != (costs{}) {
		text += "\n    " + r.costsLine()
	}
	if r.Ours.InFlight() > 0 {
		text += fmt.Sprintf("\n    with %s / %s pairs in flight: p50 %s / %s ms, p99 %s / %s ms", thousands(r.Ours.InFlight()), thousands(r.Peer.InFlight()),
			millis(r.Ours.P50), millis(r.Peer.P50), millis(r.Ours.P99), millis(r.Peer.P99))
	}
	return text
}
