package main

import (
	"errors"
	"fmt"
	"slices"
	"syscall"

	"ticketing/benchmarks"
)

const (
	longKey = 128
	// steadyRate with long keys adds over 256 MiB to the log within fullSize.steady. A
	// cluster takes a snapshot by then at the latest.
	steadyRate = 15_000
)

// Names of the cliffs in the recorded results.
const (
	bytesWritten  = "bytes written"
	snapshotStall = "snapshot stall"
	leaderMemory  = "leader memory"
	massExpiry    = "mass expiry"
)

// cliffParts run one cluster at a time, since a full one is never idle.
func (c *comparison) cliffParts() []part {
	return []part{
		{"steady", threeNodes, c.steady, []*server{c.threeNodes("ticketd", c.maxKeys(), patientElections)}},
		{"mass-expiry", threeNodes, c.massExpiry, []*server{c.threeNodes("ticketd", c.maxKeys(), patientElections)}},
	}
}

// patientElections lets a stall be measured; an election would end the run.
const patientElections = "--election-timeout=3s"

func (s *server) leaderGauges() (*gauges, error) {
	leader, err := benchmarks.Leader(s.protocol(), s.Addrs())
	return &gauges{server: s, node: slices.Index(s.Addrs(), leader) + 1}, err
}

// hold acquires many keys and leaves them held.
func (c *comparison) hold(s *server, keyLength int) error {
	cfg := c.config(s, deep, 0)
	cfg.Hold, cfg.KeyLength = c.size.many, keyLength
	_, err := generate(cfg)
	return err
}

// steady measures a cluster that holds many keys and has a steady load.
func (c *comparison) steady(p part) (records results, err error) {
	s := p.servers[0]
	if err := c.hold(s, 0); err != nil {
		return nil, err
	}
	leader, err := s.leaderGauges()
	if err != nil {
		return nil, err
	}
	stall, err := c.snapshotStall(s)
	if err != nil {
		return nil, err
	}
	records = append(records, c.trialRecord(p, s, snapshotStall, stall))
	written, err := c.bytesWritten(leader)
	peak := leader.peakBytes()
	if err := errors.Join(err, leader.err); err != nil {
		return records, err
	}
	return append(records, c.trialRecord(p, s, bytesWritten, written),
		c.trialRecord(p, s, leaderMemory, map[string]any{"peak_mb": peak / 1e6, "keys": float64(c.size.many)})), nil
}

// snapshotStall compares the median latency of the worst second with the usual one.
func (c *comparison) snapshotStall(s *server) (map[string]any, error) {
	var medians []float64
	var storeBytes float64
	cfg := c.config(s, load{conns: 64, pipeline: 64}, c.size.steady)
	cfg.Rate, cfg.KeyLength, cfg.WarmUp = steadyRate, longKey, c.size.length
	cfg.OnInterval = func(i benchmarks.Interval) error {
		ms := i.Micros(50) / 1000
		if i.Pairs == 0 { // everybody waited throughout
			ms = float64(i.Length.Milliseconds())
		}
		medians = append(medians, ms)
		storeBytes = max(storeBytes, diskUsage(c.scratch)/float64(len(cfg.Addrs)))
		return nil
	}
	r, err := generate(cfg)
	if err != nil {
		return nil, err
	}
	if r.Skipped > 0 {
		return nil, fmt.Errorf("only %.0f of %d pairs per second, so there may have been no snapshot", r.PairsPerSec, steadyRate)
	}
	worst, usual := slices.Max(medians), benchmarks.Median(medians)
	return map[string]any{
		"worst_p50_ms": worst, "usual_p50_ms": usual, "worst_by_usual": worst / usual, "max_ms": r.Max / 1000,
		"largest_store_mb": storeBytes / 1e6, "p50_ms_by_second": medians,
	}, nil
}

// bytesWritten counts in three ways: what the machine sends to its disks for each node,
// what the kernel charges the leader, and what the leader's metric says. docs/STORAGE.md
// explains why they differ.
func (c *comparison) bytesWritten(leader *gauges) (map[string]any, error) {
	read := func() (disk, charged, metric float64) {
		perNode := 1024 * leader.number("pgpgout", procValue("vmstat", "pgpgout")) / float64(len(leader.server.Addrs()))
		return perNode, leader.proc("io", "write_bytes"), leader.metric("ticketd_store_written_bytes_total")
	}
	syscall.Sync() // what others wrote earlier must not count
	diskBefore, chargedBefore, metricBefore := read()
	r, err := generate(c.config(leader.server, parallel, c.size.steady/5))
	disk, charged, metric := read()
	if err == nil && disk == diskBefore {
		err = fmt.Errorf("the kernel counts no writes to %s", c.scratch)
	}
	return map[string]any{
		"disk_bytes_per_pair": (disk - diskBefore) / float64(r.Pairs), "metric_bytes_per_pair": (metric - metricBefore) / float64(r.Pairs),
		"charged_bytes_per_pair": (charged - chargedBefore) / float64(r.Pairs), "pairs_per_s": r.PairsPerSec,
	}, err
}
