package main

import (
	"fmt"
	"slices"
)

// The flags of these loads are the modes of benchmarks/clients/README.md.
var (
	goAlone         = load{"one caller", 1, 1, 0, ""}
	goMany          = load{"64 goroutines", 1, 64, 0, ""}
	goSeparate      = load{"64 separate clients", 1, 64, 0, "own-clients"}
	goOneKey        = load{"64 goroutines on one key", 1, 64, 0, "one-key"}
	goDistant       = load{"distant machines", 1, 8, 0, "pausing"}
	goStalling      = load{"a follower stalls", 1, 8, 0, "pausing"} // runOnce causes the stalls
	javaMany        = load{"64 Java threads", 1, 64, 0, ""}
	javaOneKey      = load{"64 Java threads on one key", 1, 64, 0, "one-key"}
	pythonProcesses = load{"16 Python processes", 1, 16, 0, "processes"}
)

// rival is a server together with the library that loads it.
type rival struct{ target, title string }

var (
	syncedReplicas = rival{threeRedisSynced, "three Redis, synced"}
	memoryReplicas = rival{threeRedisInMemory, "three Redis in memory"}
	redislock      = rival{"redis", "one Redis, redislock"}
	rueidis        = rival{pipelinedRedis, "one Redis, rueidis"}
	redisson       = rival{"redis", "one Redis, Redisson"}
	redisPy        = rival{"redis", "one Redis, redis-py"}
	etcdMutex      = rival{"etcd", "three etcd"}
	curator        = rival{"zookeeper", "three ZooKeeper, Curator"}
)

// matchup describes a row of a table: one load on one of our clusters and on a rival.
type matchup struct {
	part  string
	ours  string // membersOnDisk or membersInMemory
	load  load
	rival rival
}

// againstReplicated have the rivals with the nearest guarantees. Three Redis are among the equalMatchups.
var againstReplicated = []matchup{
	{rivalsGo, membersOnDisk, goAlone, etcdMutex},
	{rivalsGo, membersOnDisk, goMany, etcdMutex},
	{rivalsGo, membersOnDisk, goOneKey, etcdMutex},
	{rivalsJava, membersOnDisk, javaMany, curator},
	{rivalsJava, membersOnDisk, javaOneKey, curator},
}

// againstOneRedis have what most readers run.
var againstOneRedis = []matchup{
	{rivalsGo, membersOnDisk, goAlone, redislock},
	{rivalsGo, membersOnDisk, goSeparate, redislock},
	{rivalsGo, membersOnDisk, goMany, redislock},
	{rivalsGo, membersOnDisk, goMany, rueidis},
	{rivalsGo, membersInMemory, goAlone, redislock},
	{rivalsGo, membersInMemory, goSeparate, redislock},
	{rivalsGo, membersInMemory, goMany, redislock},
	{rivalsGo, membersInMemory, goMany, rueidis},
	{rivalsJava, membersOnDisk, javaMany, redisson},
	{rivalsJava, membersOnDisk, javaOneKey, redisson},
	{rivalsJava, membersInMemory, javaOneKey, redisson},
	{rivalsPython, membersOnDisk, pythonProcesses, redisPy},
}

// withPauses are compared by their latency, because the pauses set their rate.
var withPauses = []matchup{
	{rivalsDistant, membersOnDisk, goDistant, syncedReplicas},
	{rivalsDistant, membersInMemory, goDistant, memoryReplicas},
	{rivalsDistant, membersInMemory, goDistant, redislock},
	{rivalsGo, membersOnDisk, goStalling, syncedReplicas},
	{rivalsGo, membersInMemory, goStalling, memoryReplicas},
}

var allMatchups = slices.Concat(againstReplicated, againstOneRedis, withPauses)

// loadsOf returns the loads that the rows of a part need of one target.
func loadsOf(part, target string) (loads []load) {
	for _, m := range allMatchups {
		isSide := target == m.ours || target == m.rival.target
		if m.part == part && isSide && !slices.Contains(loads, m.load) {
			loads = append(loads, m.load)
		}
	}
	return loads
}

// rivalRow is a matchup with its figures.
type rivalRow struct {
	pairing
	Rival string
}

// rivalRows has the latest figures of those matchups that were measured.
func (all results) rivalRows(matchups []matchup) (rows []rivalRow) {
	for _, m := range matchups {
		sides := all.latest(key{m.part, m.load.name, m.ours, 0}, key{m.part, m.load.name, m.rival.target, 0})
		if sides != nil {
			rows = append(rows, rivalRow{pairing{sides[0], sides[1]}, m.rival.title})
		}
	}
	return rows
}

// Title names our cluster and the load.
func (r rivalRow) Title() string {
	if r.Ours.Target == membersInMemory {
		return "In memory, " + r.Ours.Load
	}
	return "On disk, " + r.Ours.Load
}

// lines are for the terminal.
func (r rivalRow) lines() string {
	return fmt.Sprintf("%s, against %s: %s / %s pairs/s = %v\n    %s",
		r.Title(), r.Rival, thousands(r.Ours.PairsPerSec), thousands(r.Peer.PairsPerSec), r.pairing, r.costsLine())
}
