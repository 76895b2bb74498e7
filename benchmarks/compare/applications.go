package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
)

// application compares one of our clients with the lock that its users would take otherwise.
type application struct {
	name          string // of its part
	client, rival string // for the tables
	peer          string // the rival's server: "redis" or "etcd"
	language      string // benchmarks/run prepares its programs
	ours, theirs  string // their commands; see library
	warmUps       int
	one, many     goal
}

// goal is a number of callers, and the lowest ratio that is acceptable with them. Without
// callers it is not measured.
type goal struct {
	callers int
	ratio   float64
}

func (g goal) load() load {
	if g.callers == 1 {
		return load{name: "one caller", conns: 1}
	}
	return load{name: fmt.Sprint(g.callers, " callers"), conns: g.callers}
}

const (
	pythonLoad     = "python3 -B benchmarks/clients/python/load.py "
	typescriptLoad = "node benchmarks/clients/typescript/load.js "
)

var applications = []application{
	{name: "go", client: "Go", rival: "redislock on Redis", peer: "redis", language: "go", warmUps: 1,
		ours: "bin/ours -keys=unique pairs", theirs: "bin/rivals -keys=unique redislock", one: goal{1, 1}, many: goal{64, 5}},
	{name: "python", client: "Python", rival: "redis-py's `Lock` on Redis", peer: "redis", language: "python", warmUps: 1,
		ours: pythonLoad + "ticketlock", theirs: pythonLoad + "redis-py", one: goal{1, 1}, many: goal{16, 1}},
	{name: "typescript", client: "TypeScript", rival: "redlock on Redis", peer: "redis", language: "typescript", warmUps: 3,
		ours: typescriptLoad + "ticketlock", theirs: typescriptLoad + "redlock", one: goal{1, 0.9}, many: goal{64, 2}},
	{name: "java", client: "Java", rival: "Redisson on Redis", peer: "redis", language: "java", warmUps: 15,
		ours: "java Load ticketlock", theirs: "java Load redisson", one: goal{1, 1}, many: goal{64, 2}},
	{name: "go-three", client: "Go, three nodes", rival: "etcd's mutex", peer: "etcd", language: "go", warmUps: 1,
		ours: "bin/ours -keys=own pairs", theirs: "bin/rivals -keys=own etcd", one: goal{callers: 1}, many: goal{64, 9}},
	{name: "go-queue", client: "Go, three nodes, one key for all", rival: "etcd's mutex", peer: "etcd", language: "go", warmUps: 1,
		ours: "bin/ours -keys=one pairs", theirs: "bin/rivals -keys=one etcd", many: goal{callers: 64}},
}

func (c *comparison) applicationParts() (parts []part) {
	for _, a := range applications {
		parts = append(parts, c.applicationPart(a))
	}
	return parts
}

func (c *comparison) applicationPart(a application) part {
	regime, servers := threeNodes, []*server{c.threeNodes("ticketd"), c.etcd(3)}
	if a.peer == "redis" {
		regime, servers = inMemory, plainRedis(c.besideRedis(c.inMemory("ticketd")))
	}
	for i, command := range []string{a.ours, a.theirs} {
		words := strings.Fields(command)
		if dir, name := filepath.Split(words[0]); dir == "bin/" {
			words[0] = c.program(name)
		}
		servers[i].library = &library{language: a.language, command: words, warmUps: a.warmUps}
		for _, g := range []goal{a.one, a.many} {
			if g.callers > 0 {
				servers[i].loads = append(servers[i].loads, g.load())
			}
		}
	}
	return part{a.name, regime, c.rounds, pinned(servers)}
}

// applicationRow is a line of the README's table. A pairing is nil if it was not measured.
type applicationRow struct {
	Client, Rival string
	Pairings      []*pairing // with one caller, and with many
}

func (a application) row(all results) applicationRow {
	with := func(g goal) *pairing { return all.against(key{a.name, g.load().name, a.peer, 0}) }
	return applicationRow{a.client, a.rival, []*pairing{with(a.one), with(a.many)}}
}

// applicationRows leaves out the applications that were never measured.
func (all results) applicationRows() (rows []applicationRow) {
	for _, a := range applications {
		if row := a.row(all); row.Pairings[0] != nil || row.Pairings[1] != nil {
			rows = append(rows, row)
		}
	}
	return rows
}

// missedGoals is an error if a measured ratio of an application is below its goal.
func (all results) missedGoals() (err error) {
	for _, a := range applications {
		for i, p := range a.row(all).Pairings {
			if least := []goal{a.one, a.many}[i].ratio; p != nil && p.Ratio() < least {
				err = errors.Join(err, fmt.Errorf("%s: the ratio is %.2f, and the goal is %v", p.Ours.Load, p.Ratio(), least))
			}
		}
	}
	return err
}
