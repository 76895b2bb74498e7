package main

import (
	"errors"
	"fmt"
	"slices"
)

// guardShare of the recorded ratio to Redis must be reached in at least one round.
// It is this low because one commit gave ratios 1.6 times apart on two equal hosts.
const guardShare = 0.4

// guard fails on a large regression relative to Redis, on a cliff beyond its bound, and if one team harms another.
func (c *comparison) guard(home string) error {
	recorded, err := readResults(home)
	if err != nil {
		return err
	}
	parts, loads := c.throughputParts()[:2], []load{parallel, pipelined} // in memory and on disk
	for i, p := range parts {
		p.servers = plainRedis(p.servers)
		parts[i] = c.narrow(p, loads...)
		pinLike(recorded.against(key{p.name, parallel.name, "redis", 0}), parts[i].servers)
	}
	var now results
	err = c.run(slices.Concat(parts, c.cliffParts(), c.neighbourParts()), func(records results) error {
		now = append(now, records...)
		return nil
	})
	for _, p := range parts {
		for _, l := range loads {
			err = errors.Join(err, c.judge(recorded, now, key{p.name, l.name, "redis", 0}))
		}
	}
	return errors.Join(err, judgeCliffs(now))
}

// pinLike pins servers only if the recorded figure was pinned, since pinning changes a ratio.
func pinLike(recorded *pairing, servers []*server) {
	for _, s := range servers {
		s.pinned = recorded != nil && recorded.Ours.ServerCPUs != nil
	}
}

// cliffBounds are the highest figures that guard accepts. They are counts and ratios, so
// that they hold on any machine.
var cliffBounds = []struct {
	what              string
	part, load, field string
	most              float64
}{
	{"median latency of the worst second, divided by the usual one", "steady", snapshotStall, "worst_by_usual", 15},
	{"peak memory of a leader with a million keys, in MB", "steady", leaderMemory, "peak_mb", 850},
	{"bytes written to disk per pair and node", "steady", bytesWritten, "disk_bytes_per_pair", 950},
	{"bytes per pair that the kernel charges the leader", "steady", bytesWritten, "charged_bytes_per_pair", 950},
	{"delay of waiters in a mass expiry, divided by the time to free all keys", "mass-expiry", massExpiry, "late_by_all", 0.2},
}

func judgeCliffs(measured results) (err error) {
	for _, b := range cliffBounds {
		if value, found := measured.figure(b.part, b.load, b.field); !found {
			err = errors.Join(err, fmt.Errorf("%s: not measured; the bound is %v", b.what, b.most))
		} else if !(value <= b.most) { // NaN must fail too
			err = errors.Join(err, fmt.Errorf("%s: %.4g; the bound is %v", b.what, value, b.most))
		}
	}
	return err
}

// judge uses the best round, in which noise has hurt ticketd least.
func (c *comparison) judge(recorded, measured results, redis key) error {
	before, now := recorded.against(redis), measured.against(redis)
	if before == nil || now == nil {
		return fmt.Errorf("%s, %s: no figures to compare", redis.part, redis.load)
	}
	best := 0.0
	for i := range min(len(now.Ours.Runs), len(now.Peer.Runs)) {
		best = max(best, now.Ours.Runs[i]/now.Peer.Runs[i])
	}
	summary := fmt.Sprintf("%s, %s: at best %.2f times Redis, recorded %.2f (pinned: %s, recorded %s)",
		redis.part, redis.load, best, before.Ratio(), now.Ours.Pinning(), before.Ours.Pinning())
	c.logf("%s", summary)
	if best < guardShare*before.Ratio() {
		return fmt.Errorf("%s: below %v of the recorded ratio", summary, guardShare)
	}
	return nil
}
