package main

import (
	"context"
	"fmt"

	"ticketing/benchmarks"
)

// withHeldKeys fills the servers with keys and then runs their loads. It records the
// memory only of those with many keys: a few vanish in a process's overhead.
func (c *comparison) withHeldKeys(p part) (records results, err error) {
	for _, s := range p.servers {
		r := c.record(p, s, heldMemory)
		if err := s.readResident(&r.EmptyBytes); err != nil {
			return nil, err
		}
		if r.Command, err = c.fillAndWeigh(s, &r.ResidentBytes); err != nil {
			return nil, err
		}
		if s.held == c.size.many {
			c.logf("%s, %s: %.0f MB", r.Name(), r.Content(), r.ResidentMB())
			records = append(records, r)
		}
	}
	more, err := c.rounds(p)
	return append(records, more...), err
}

// fillAndWeigh acquires the keys that s is to hold, and then reads its memory.
func (c *comparison) fillAndWeigh(s *server, resident *uint64) (command string, err error) {
	result, command, err := c.bench(s, 0, append(pipelined.args(), fmt.Sprint("--hold=", s.held)))
	if err != nil {
		return "", err
	}
	if result.Pairs != uint64(s.held) {
		return "", fmt.Errorf("%s granted only %d of %d keys", s.target, result.Pairs, s.held)
	}
	return command, s.readResident(resident)
}

// idle measures the memory of idle connections.
func (c *comparison) idle(p part) (records results, err error) {
	for _, s := range p.servers {
		r := c.record(p, s, idleMemory)
		r.Conns, r.Command = c.size.idle, fmt.Sprintf("%d idle connections (benchmarks.Idle)", c.size.idle)
		if err := s.readResident(&r.EmptyBytes); err != nil {
			return nil, err
		}
		if err := benchmarks.Idle(context.Background(), c.config(s, load{conns: r.Conns}, 0), func() error { return s.readResident(&r.ResidentBytes) }); err != nil {
			return nil, err
		}
		c.logf("%s, %s: %.0f MB", r.Name(), r.Content(), r.ResidentMB())
		records = append(records, r)
	}
	return records, nil
}

func (s *server) readResident(size *uint64) error {
	g := gauges{server: s, node: 1}
	*size = uint64(g.residentBytes())
	return g.err
}
