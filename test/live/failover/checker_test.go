package failover

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"ticketing/lock"
)

// placeKept is how long the documentation promises to keep a waiter's place.
const placeKept = lock.Time(10 * time.Second)

// checker follows the queue of one key through the log. It derives who waits from the
// commands alone, and learns from the lock table only who was granted.
type checker struct {
	now       lock.Time
	term      int // leaders so far
	termBegan lock.Time
	arrivals  int
	waiters   map[requestID]*waiter
	grants    map[uint64]*grant // by token
	holder    uint64            // the owner of the latest grant, unless that has ended
	resumed   int               // waiters that came back in time
	findings  []string
}

// requestID has a connection only in wire 3, where owners are not unique.
type requestID struct {
	owner uint64
	connection
}

type connection struct {
	term int
	conn lock.Conn
}

type waiter struct {
	arrival   int
	conn      lock.Conn // 0 while it is away
	keptUntil lock.Time
}

type grant struct {
	connection
	owner   uint64
	expired bool
	events  []string // for findings
}

func newChecker() *checker {
	return &checker{waiters: map[requestID]*waiter{}, grants: map[uint64]*grant{}}
}

func (c *checker) errorf(format string, args ...any) {
	c.findings = append(c.findings, fmt.Sprintf(format, args...))
}

func (c *checker) addEvent(g *grant, what string) {
	g.events = append(g.events, fmt.Sprintf("%s at %d ms of leader %d", what, (c.now-c.termBegan)/1e6, c.term))
}

func (c *checker) beginTerm() {
	c.term, c.termBegan = c.term+1, c.now
	for _, w := range c.waiters {
		if c.hasPlace(w) {
			c.detach(w)
		}
	}
}

func (c *checker) hasPlace(w *waiter) bool { return w.conn != 0 || c.now < w.keptUntil }

func (c *checker) detach(w *waiter) { w.conn, w.keptUntil = 0, c.now+placeKept }

func (c *checker) command(cmd lock.Command) {
	if g := c.grants[cmd.Token]; g != nil {
		c.addEvent(g, string(cmd.Op))
	}
	switch cmd.Op {
	case 'A':
		c.arrive(requestID{owner: cmd.Owner}, cmd.Conn)
	case 'a':
		c.arrive(requestID{cmd.Owner, connection{c.term, cmd.Conn}}, cmd.Conn)
	case 'Q':
		if cmd.Owner == c.holder { // its response was lost, so it is ahead of everybody
			c.waiters[requestID{owner: cmd.Owner}] = &waiter{conn: cmd.Conn}
		}
		c.arrive(requestID{owner: cmd.Owner}, cmd.Conn)
	case 'G': // a crowd's waiters disconnect only because the leader changes
		for _, w := range c.waiters {
			if w.conn == cmd.Conn {
				c.detach(w)
			}
		}
	case 'E', 'F':
		g := c.grants[cmd.Token]
		if g.expired = cmd.Op == 'E'; g.owner == c.holder {
			c.holder = 0
		}
	}
}

func (c *checker) arrive(id requestID, conn lock.Conn) {
	if w := c.waiters[id]; w != nil && c.hasPlace(w) {
		w.conn = conn
		c.resumed++
		return
	}
	c.arrivals++
	c.waiters[id] = &waiter{arrival: c.arrivals, conn: conn}
}

// Outcome checks that a grant passes nobody who came earlier and is there.
func (c *checker) Outcome(o *lock.Outcome) {
	if o.Result != lock.Granted {
		return
	}
	id := requestID{o.Owner, connection{c.term, o.Conn}}
	c.grants[o.Token], c.holder = &grant{connection: id.connection, owner: o.Owner}, o.Owner
	c.addEvent(c.grants[o.Token], "granted")
	if c.waiters[id] == nil {
		id = requestID{owner: o.Owner}
	}
	for _, w := range c.waiters {
		if arrival := c.waiters[id].arrival; w.conn != 0 && w.arrival < arrival {
			c.errorf("leader %d, token %d: waiter %d passed waiter %d", c.term, o.Token, arrival, w.arrival)
			break
		}
	}
	delete(c.waiters, id)
}

// cost is what changes of leader have cost the clients.
type cost struct {
	expired int // leases that ran out
	notHeld int // releases answered with "not held"
	failed  int // releases that ended in an error
}

// compare checks the clients' turns against the log, and what each leader's end has
// cost against allowed. It returns the total.
func (c *checker) compare(turns []turn, allowed cost) (total cost) {
	costs := make([]cost, c.term+1)
	clients, reported := map[connection]int{}, map[uint64]bool{}
	for _, turn := range turns {
		g := c.grants[turn.token]
		if g == nil {
			c.errorf("the acquire failed or is not in the log: %+v", turn)
			continue
		}
		// This fails if the servers chose other waiters than the replay did.
		if other, ok := clients[g.connection]; ok && other != turn.client || reported[turn.token] {
			c.errorf("the log has granted this to somebody else: %+v", turn)
		}
		clients[g.connection], reported[turn.token] = turn.client, true
		if turn.result == notHeld {
			costs[g.term].notHeld++
		} else if turn.result != released {
			if costs[g.term].failed++; costs[g.term].failed > allowed.failed {
				c.errorf("the release failed: %+v, %q", turn, g.events)
			}
		}
	}
	for _, g := range c.grants {
		if g.expired {
			if costs[g.term].expired++; costs[g.term].expired > allowed.expired {
				c.errorf("the lease expired: %q", g.events)
			}
		}
	}
	for term, got := range costs {
		if got.notHeld > allowed.notHeld || term == c.term && got != (cost{}) {
			c.errorf("leader %d of %d cost %+v", term, c.term, got)
		}
		total = cost{total.expired + got.expired, total.notHeld + got.notHeld, total.failed + got.failed}
	}
	return total
}

// follow shows a checker a log in which a digit is the owner, connection and token. A
// word is a command, "+" for a grant, "|" for a new leader, or "..." for a long time.
func follow(log string) *checker {
	c := newChecker()
	for _, word := range strings.Fields("| " + log) {
		switch n := uint64(word[len(word)-1] - '0'); word[0] {
		case '|':
			c.beginTerm()
		case '.':
			c.now += placeKept
		case '+':
			c.Outcome(&lock.Outcome{Result: lock.Granted, Owner: n, Conn: lock.Conn(n), Token: n})
		default:
			c.command(lock.Command{Op: word[0], Owner: n, Conn: lock.Conn(n), Token: n})
		}
	}
	return c
}

func TestCheckerFindsWhoWasPassed(t *testing.T) {
	for log, passed := range map[string]bool{
		"A1 A2 +1 +2":          false,
		"A1 A2 +2":             true,
		"a1 a2 +2":             true,
		"A1 A2 | A2 +2 A1":     false,
		"A1 A2 | A2 A1 +2":     true,
		"Q1 Q2 | | Q3 Q2 +3":   true,
		"A1 A2 G1 | A2 A1 +2":  true,
		"A1 A2 | ... A2 A1 +2": false,
		"a1 a2 | a2 a1 +2":     false,
		"Q1 +1 Q2 | Q2 Q1 +1":  false,
		"Q1 +1 Q2 | Q2 Q1 +2":  true,
		"A1 +1 A2 | A2 A1 +1":  true,
	} {
		if findings := follow(log).findings; (findings != nil) != passed {
			t.Errorf("%s: %q", log, findings)
		}
	}
}

func TestCheckerFindsWhatCostTooMuch(t *testing.T) {
	for _, test := range []struct {
		log   string
		turns []turn
		want  string
	}{
		{"A1 +1 A2 +2 | E2", []turn{{1, 1, notHeld}}, "[]"},
		{"A1 +1 E1 A2 +2 | E2", nil, "lease expired"},
		{"A1 +1 A2 +2 |", []turn{{1, 1, notHeld}, {2, 2, notHeld}}, "notHeld:2"},
		{"| A1 +1 E1", nil, "leader 2 of 2"},
		{"A1 +1 |", []turn{{1, 1, "timeout"}}, "release failed"},
		{"A1 |", []turn{{1, 0, "timeout"}}, "acquire failed"},
		{"A1 +1 |", []turn{{1, 1, released}, {2, 1, released}}, "somebody else"},
	} {
		c := follow(test.log)
		if c.compare(test.turns, cost{expired: 1, notHeld: 1}); !strings.Contains(fmt.Sprint(c.findings), test.want) {
			t.Errorf("%+v: %q", test, c.findings)
		}
	}
}
