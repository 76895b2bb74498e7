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
		if r.Command, err = c.fillAndWeigh(s, pipelined, &r.ResidentBytes); err != nil {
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
func (c *comparison) fillAndWeigh(s *server, l load, resident *uint64) (command string, err error) {
	result, command, err := c.bench(s, 0, append(l.args(), fmt.Sprint("--hold=", s.held)))
	if err != nil {
		return "", err
	}
	if result.Pairs != uint64(s.held) {
		return "", fmt.Errorf("%s granted only %d of %d keys", s.target, result.Pairs, s.held)
	}
	return command, s.readResident(resident)
}

// memoryServers are ticketd and the baseline for each of lockKinds.
func (c *comparison) memoryServers() (servers []*server) {
	for range lockKinds {
		for _, target := range []string{"ticketd", "baseline"} {
			servers = append(servers, c.inMemory(target, c.maxKeys()).holding(c.size.many))
		}
	}
	return servers
}

// pairedMemory compares the memory for many locks with the baseline's, and that for locks with
// notes with that for the same locks without.
func (c *comparison) pairedMemory(p part) (records results, err error) {
	var withoutNotes [2]uint64
	for i, l := range lockKinds {
		var resident [2]uint64 // of ticketd, and of the baseline
		for j := range resident {
			if _, err := c.fillAndWeigh(p.servers[2*i+j], l, &resident[j]); err != nil {
				return records, err
			}
		}
		ours, theirs := float64(resident[0]), float64(resident[1])
		trial := map[string]any{"resident_mb": ours / 1e6, "baseline_resident_mb": theirs / 1e6, "ratio": ours / theirs}
		switch l {
		case extendedLocks:
			withoutNotes = resident
		case notedLocks:
			trial["ratio_to_no_notes"], trial["baseline_ratio_to_no_notes"] = ours/float64(withoutNotes[0]), theirs/float64(withoutNotes[1])
		}
		records = append(records, c.trialRecord(p, p.servers[2*i], l.name, trial))
	}
	return records, nil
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
