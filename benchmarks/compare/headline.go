package main

import (
	"slices"
	"time"
)

// headline is the part behind the table and the picture of README.md.
const headline = "headline"

// The targets of the headline, beside "etcd" and "redis".
const (
	membersWithTLS       = "members-tls"
	threeRedisWithTLS    = "three-redis-tls"
	threeRedisWithoutTLS = "three-redis-plain"
)

// question is a row of the README's table. Each is shown whatever its outcome.
type question struct {
	title string
	// meaning describes the load to a reader who does not know the method.
	meaning string
	// loads have one name, so the fastest of them counts for each side.
	loads  []load
	source loadSource
	// serial loads have one holder at a time, so the I/O threads of Redis cannot help.
	serial bool
}

// loadSource says which programs load the servers.
type loadSource int

const (
	fromLibraries           loadSource = iota // a client for each caller; for Redis that is go-redis
	fromPipeliningLibraries                   // one client for all goroutines; for Redis that is rueidis
	fromTicketbench                           // because a client library would limit the rate before the servers do
)

const (
	mostInFlight   = "many pairs in flight"
	mostGoroutines = "up to 2,048 goroutines"
)

// etcdInFlightMax is how many entries etcd lets wait to be applied. Beyond that it answers "too many requests".
const etcdInFlightMax = 5000

// pipelines include a shallow one, because a deep one can overload etcd.
var pipelines = []load{
	{mostInFlight, 16, 512, 0, ""}, {mostInFlight, 16, 128, 0, ""}, {mostInFlight, 64, 32, 0, ""}, {mostInFlight, 16, 16, 0, ""},
}

// goroutines include a small number for the same reason.
var goroutines = []load{{mostGoroutines, 1, 2048, 0, ""}, {mostGoroutines, 1, 256, 0, ""}}

var questions = []question{
	{title: "The highest rate", meaning: "a load generator keeps many pairs in flight", loads: pipelines, source: fromTicketbench},
	{title: "One Go program", meaning: "up to 2,048 goroutines share one client", loads: goroutines, source: fromPipeliningLibraries},
	{title: "Many clients", meaning: "64 clients, each with its own key", loads: []load{goSeparate}},
	{title: "One contended key", meaning: "16 clients wait for the same key", loads: []load{goContending}, serial: true},
	{title: "One caller", meaning: "one client takes one lock at a time", loads: []load{{"one lock at a time", 1, 1, 0, ""}}, serial: true},
}

// headlineRivals are the columns beside ours.
var headlineRivals = []rival{{threeRedisWithTLS, "three Redis"}, {"etcd", "three etcd"}, {"redis", "one plain Redis"}}

func (c *comparison) headlineParts() []part { return c.partsOfQuestions(headline, c.headlineServers) }

// partsOfQuestions has one part for each source of load.
func (c *comparison) partsOfQuestions(name string, serversOf func(loadSource) []*server) []part {
	partOf := func(source loadSource, length time.Duration) part {
		servers := serversOf(source)
		for _, s := range servers {
			for _, q := range questions {
				if q.source == source && (!q.serial || !s.ioThreads) {
					s.loads = append(s.loads, q.loads...)
				}
			}
			if s.target == "etcd" {
				s.loads = slices.DeleteFunc(s.loads, func(l load) bool { return l.conns*l.pipeline > etcdInFlightMax })
			}
		}
		return part{name, besideRivals, c.manyRoundsOf(length), pinned(servers)}
	}
	peak := 5 * c.size.briefLength // long enough to include the upkeep of a log
	return []part{
		partOf(fromLibraries, 3*c.size.briefLength/2),
		partOf(fromPipeliningLibraries, peak/libraryStretch),
		partOf(fromTicketbench, peak),
	}
}

func (c *comparison) headlineServers(source loadSource) []*server {
	threeRedis := c.threeRedisVariants(threeRedisWithTLS)
	members := c.loadedBy(c.secureCluster(membersWithTLS), "go", ourGoLoad, 1)
	oneRedis := c.loadedBy(c.oneRedis(), "go", theirGoLoad+"commands", 1)
	etcd := c.loadedBy(c.etcdWithTLS(), "go", theirGoLoad+"etcd", 1)
	servers := slices.Concat(threeRedis, []*server{members, oneRedis, etcd})
	switch source {
	case fromPipeliningLibraries:
		c.loadedBy(oneRedis, "go", theirGoLoad+"rueidis", 1)
		for _, s := range threeRedis {
			c.loadedBy(s, "go", theirGoLoad+"rueidis-replicated", 1)
		}
	case fromTicketbench:
		servers = append(c.threeRedisVariants(threeRedisWithoutTLS), servers...) // for costOfTLS
		for _, s := range servers {
			s.library = nil
		}
	}
	return servers
}

// answer is a question with its figures.
type answer struct {
	Title, Meaning string
	Ours           record
	Rivals         []rivalRow // in the order of headlineRivals
}

// answers come from the last of the comparisons that have the most rows, so that the table is never a mixture of two.
func (all results) answers() (answers []answer) {
	for _, records := range all.comparisons() {
		if rows := records.completeAnswers(); len(rows) >= len(answers) {
			answers = rows
		}
	}
	return answers
}

// completeAnswers leaves out the rows that lack a cell.
func (all results) completeAnswers() (answers []answer) {
	for _, q := range questions {
		keys := []key{{headline, q.loads[0].name, membersWithTLS}}
		for _, r := range headlineRivals {
			keys = append(keys, key{headline, q.loads[0].name, r.target})
		}
		sides := all.latest(keys...)
		if sides == nil {
			continue
		}
		a := answer{Title: q.title, Meaning: q.meaning, Ours: sides[0]}
		for i, r := range headlineRivals {
			a.Rivals = append(a.Rivals, rivalRow{pairing{a.Ours, sides[1+i]}, r.title})
		}
		answers = append(answers, a)
	}
	return answers
}

// costOfTLS compares the highest rate of our members, which have TLS, with that of three Redis with and without it.
type costOfTLS struct{ With, Without pairing }

// costOfTLS is nil if it was never measured.
func (all results) costOfTLS() *costOfTLS {
	of := func(target string) key { return key{headline, mostInFlight, target} }
	sides := all.latest(of(membersWithTLS), of(threeRedisWithTLS), of(threeRedisWithoutTLS))
	if sides == nil {
		return nil
	}
	return &costOfTLS{With: pairing{sides[0], sides[1]}, Without: pairing{sides[0], sides[2]}}
}
