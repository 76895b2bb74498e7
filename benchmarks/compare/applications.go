package main

import (
	"errors"
	"fmt"
)

// application compares one of our clients with the lock that its users would take otherwise, or with
// a ceiling.
type application struct {
	name          string // of its part
	client, rival string // for the tables
	peer          string // the rival's server: "redis", "etcd", "wire" or "http"
	language      string // benchmarks/run prepares its programs
	ours, theirs  string // their commands, see library; without one, ticketbench makes the load
	warmUps       int
	ceiling       bool // the rival is no lock library, but the most that can be reached; the README leaves it out
	one, many     goal
}

// goal is a number of callers, and the lowest ratio that is acceptable with them. Without
// callers it is not measured.
type goal struct {
	callers int
	ratio   float64
}

func (g goal) load() load { return callers(g.callers) }

// callers is the load of a program that shares one client among count callers.
func callers(count int) load {
	l := load{name: fmt.Sprint(count, " callers"), conns: 1, pipeline: count}
	if count == 1 {
		l.name = "one caller"
	}
	return l
}

const (
	pythonLoad     = "python3 -B benchmarks/clients/python/load.py "
	typescriptLoad = "node benchmarks/clients/typescript/load.js "
	httpLoad       = "bin/httpload -keys=unique pairs"
)

var applications = []application{
	{name: "go", client: "Go", rival: "redislock on Redis", peer: "redis", language: "go", warmUps: 1,
		ours: "bin/ours -keys=unique pairs", theirs: "bin/rivals -keys=unique redislock", one: goal{1, 1}, many: goal{64, 5}},
	{name: "python", client: "Python", rival: "redis-py's `Lock` on Redis", peer: "redis", language: "python", warmUps: 1,
		ours: pythonLoad + "ticketlock pairs", theirs: pythonLoad + "redis-py pairs", one: goal{1, 1}, many: goal{16, 1}},
	{name: "typescript", client: "TypeScript", rival: "redlock on Redis", peer: "redis", language: "typescript", warmUps: 3,
		ours: typescriptLoad + "ticketlock", theirs: typescriptLoad + "redlock", one: goal{1, 0.9}, many: goal{64, 2}},
	{name: "java", client: "Java", rival: "Redisson on Redis", peer: "redis", language: "java", warmUps: 15,
		ours: "java Load ticketlock", theirs: "java Load redisson", one: goal{1, 1}, many: goal{64, 2}},
	{name: "go-three", client: "Go, three nodes", rival: "etcd's mutex", peer: "etcd", language: "go", warmUps: 1,
		ours: "bin/ours -keys=own pairs", theirs: "bin/rivals -keys=own etcd", one: goal{callers: 1}, many: goal{64, 9}},
	{name: "go-queue", client: "Go, three nodes, one key for all", rival: "etcd's mutex", peer: "etcd", language: "go", warmUps: 1,
		ours: "bin/ours -keys=one pairs", theirs: "bin/rivals -keys=one etcd", many: goal{callers: 64}},
	{name: "go-wire", client: "Go", rival: "`ticketbench` on one connection", peer: "wire", language: "go", warmUps: 1, ceiling: true,
		ours: "bin/ours -keys=unique pairs", many: goal{64, 0.4}},
	{name: "http", client: "HTTP", rival: "a bare `net/http` handler", peer: "http", language: "go", warmUps: 1, ceiling: true,
		ours: httpLoad, theirs: httpLoad, many: goal{callers: 64}},
}

func (c *comparison) applicationParts() (parts []part) {
	for _, a := range applications {
		parts = append(parts, c.applicationPart(a))
	}
	return parts
}

func (c *comparison) applicationPart(a application) part {
	regime, ours := inMemory, c.inMemory("ticketd")
	var theirs *server
	switch a.peer {
	case "redis":
		theirs = plainRedis(c.besideRedis(ours))[1]
	case "etcd":
		regime, ours, theirs = threeNodes, c.threeNodes("ticketd"), c.etcd(3)
	case "wire":
		theirs = c.inMemory("wire")
	case "http":
		theirs = c.bareHTTP()
	}
	ours.library = c.library(a.language, a.ours, a.warmUps)
	if a.theirs != "" {
		theirs.library = c.library(a.language, a.theirs, a.warmUps)
	}
	for _, g := range []goal{a.one, a.many} {
		if g.callers > 0 {
			ours.loads = append(ours.loads, g.load())
		}
	}
	return part{a.name, regime, c.rounds, pinned([]*server{ours, theirs.with(ours.loads...)})}
}

// applicationRow is a line of the applications' tables. A pairing is nil if it was not measured.
type applicationRow struct {
	Client, Rival string
	Ceiling       bool
	Pairings      []*pairing // with one caller, and with many
}

func (a application) row(all results) applicationRow {
	with := func(g goal) *pairing { return all.against(key{a.name, g.load().name, a.peer, 0}) }
	return applicationRow{a.client, a.rival, a.ceiling, []*pairing{with(a.one), with(a.many)}}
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
