package main

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	ticketclient "ticketing/client"
	"ticketing/test/register"
)

const (
	loadWorkers = 6
	loadKeys    = 2
	loadLease   = time.Second // how long a key may be lost with a grant that nobody heard of
)

// load is workers that take turns at registers.
type load struct {
	c         *trio
	registers []*register.Register
	end       func()
}

// startLoad has the workers run until end is called, or the test's end.
func startLoad(c *trio) *load {
	l := &load{c: c}
	for i := range loadKeys {
		l.registers = append(l.registers, register.New(fmt.Sprint("load", i)))
	}
	ctx, cancel := context.WithCancel(context.Background())
	var workers sync.WaitGroup
	for i := range loadWorkers {
		workers.Go(func() { l.work(ctx, l.registers[i%loadKeys]) })
	}
	l.end = sync.OnceFunc(func() {
		cancel()
		workers.Wait()
		for _, r := range l.registers {
			if err := r.Broken(); err != nil {
				c.t.Error(err)
			}
		}
	})
	c.t.Cleanup(l.end)
	return l
}

func (l *load) work(ctx context.Context, r *register.Register) {
	cl, err := ticketclient.Dial(ctx, l.c.Addrs())
	if err != nil {
		l.c.t.Error(err)
		return
	}
	defer cl.Close()
	for ctx.Err() == nil {
		lock, err := cl.Acquire(ctx, r.Key(), ticketclient.WithWait(10*time.Second), ticketclient.WithLease(loadLease))
		if err != nil {
			continue // nobody leads; or the end
		}
		if value, ok := r.Enter(lock.Token(), lock.Lost()); ok {
			r.Leave(lock.Token(), value+1)
		}
		_ = lock.Release(ctx) // or its lease ends it
	}
}

// turns that were taken so far.
func (l *load) turns() (n int) {
	for _, r := range l.registers {
		n += r.Writes()
	}
	return n
}

// more waits for so many turns more, however long they take together.
func (l *load) more(n int) {
	l.c.t.Helper()
	for now, want := l.turns(), l.turns()+n; now < want; now = l.turns() {
		l.c.wait("another turn", func() bool { return l.turns() > now })
	}
}

// Decisions 15, 19, 29: after kill -9 of the leader under load, again and again,
// no lock has two holders, tokens only rise, what was granted is still held, and
// the nodes agree.
func TestKillTheLeaderUnderLoad(t *testing.T) {
	kills := 3
	if testing.Short() {
		kills = 1
	}
	c := servingTrio(t)
	key, token := c.grant("kept")
	l := startLoad(c)
	for range kills {
		l.more(150)
		n := c.leader()
		c.must(c.Kill(n))
		l.more(150)
		c.must(c.Start(n))
		c.wait("it is back", func() bool { return c.ready(n) })
	}
	c.equal()
	l.end()
	c.held(key)
	if _, next := c.grant("next"); next <= token {
		t.Errorf("token %d after %d", next, token)
	}
	for n := 1; n <= 3; n++ {
		c.must(c.Stop(n))
	}
}

// Decisions 3, 22, 27: a rolling restart under load. Each leader gives leadership
// away, so no election time-out passes: it is far longer than the test waits. New
// caps come into force with it, and what was granted stays.
func TestRollingRestartUnderLoad(t *testing.T) {
	settings := [][]string{
		{"--election-timeout", "1m", "--max-keys", "100"},
		{"--election-timeout", "1m", "--max-keys", "3"}, // one that is held, and the load's
	}
	if testing.Short() {
		settings = settings[1:]
	}
	c := servingTrio(t, "--election-timeout", patientElection.String())
	key, _ := c.grant("held")
	l := startLoad(c)
	for _, args := range settings {
		a, b := c.followers()
		for _, n := range []int{a, b, 6 - a - b} {
			l.more(50)
			c.must(c.Stop(n))
			l.more(50)
			c.must(c.Start(n, args...))
			c.whole()
		}
	}
	l.more(50)
	l.end()
	c.held(key)
	granted := 0
	c.wait("a new key is one too many", func() bool {
		got, err := c.ask(c.leader(), acquire(0, 3600, 1, fmt.Sprint("new", granted)))
		if err == nil && got.op == 'A' {
			granted++
		}
		return err == nil && got.op == 'B'
	})
	if granted > 2 {
		t.Errorf("%d new keys are held besides one, and three are allowed", granted)
	}
	for n := 1; n <= 3; n++ {
		c.must(c.Stop(n))
	}
}
