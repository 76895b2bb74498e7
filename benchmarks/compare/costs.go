package main

import (
	"fmt"
	"os"
	"strconv"
	"time"

	"ticketing/benchmarks"
)

// costs are what a run of a library takes, beside its rate. Times are in microseconds. All are 0 for a library that does not
// say when its measurement begins.
type costs struct {
	// The library measures these two, from the call until the caller has the lock.
	AcquireP50 float64 `json:"acquire_p50_us,omitempty"`
	AcquireP99 float64 `json:"acquire_p99_us,omitempty"`
	// LeaderCPU is the processor time of the busiest node for a pair. Of a cluster, that is the leader.
	LeaderCPU float64 `json:"leader_cpu_us,omitempty"`
	// Switches are the context switches of all nodes for a pair.
	Switches float64 `json:"context_switches,omitempty"`
}

func medianCosts(rounds []costs) costs {
	var p50, p99, cpu, switches []float64
	for _, c := range rounds {
		p50, p99 = append(p50, c.AcquireP50), append(p99, c.AcquireP99)
		cpu, switches = append(cpu, c.LeaderCPU), append(switches, c.Switches)
	}
	return costs{benchmarks.Median(p50), benchmarks.Median(p99), benchmarks.Median(cpu), benchmarks.Median(switches)}
}

// PairsPerLeaderSecond is the rate at which the leader would use one whole processor. It is for report.tmpl.
func (c costs) PairsPerLeaderSecond() float64 { return 1e6 / c.LeaderCPU }

// costsLine is for the terminal.
func (p pairing) costsLine() string {
	return fmt.Sprintf("acquire: p50 %.0f / %.0f µs, p99 %.0f / %.0f µs; for a pair: %.1f / %.1f µs on the leader, %.1f / %.1f context switches",
		p.Ours.AcquireP50, p.Peer.AcquireP50, p.Ours.AcquireP99, p.Peer.AcquireP99,
		p.Ours.LeaderCPU, p.Peer.LeaderCPU, p.Ours.Switches, p.Peer.Switches)
}

// nodeUsage is what a node has used since it started.
type nodeUsage struct {
	cpu      time.Duration
	switches int
}

func (s *server) usageOfNodes() (nodes []nodeUsage, err error) {
	for i := range s.Addrs() {
		var u nodeUsage
		if u.cpu, err = s.cpuTimeOf(i + 1); err != nil {
			return nil, err
		}
		if u.switches, err = contextSwitches(s.PID(i + 1)); err != nil {
			return nil, fmt.Errorf("read the context switches of %s: %w", s.target, err)
		}
		nodes = append(nodes, u)
	}
	return nodes, nil
}

// contextSwitches adds up those of all threads, since /proc has no sum for a process. A thread that has ended counts as 0.
func contextSwitches(pid int) (sum int, err error) {
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	for _, thread := range threads {
		for _, kind := range []string{"\nvoluntary_ctxt_switches", "\nnonvoluntary_ctxt_switches"} {
			count, _ := strconv.Atoi(procValue(fmt.Sprintf("%d/task/%s/status", pid, thread.Name()), kind))
			sum += count
		}
	}
	return sum, err
}

// charge divides what the nodes have used between two readings among the pairs.
func (c *costs) charge(before, after []nodeUsage, pairs uint64) {
	for i := range before {
		c.LeaderCPU = max(c.LeaderCPU, float64((after[i].cpu-before[i].cpu).Microseconds())/float64(pairs))
		c.Switches += float64(after[i].switches-before[i].switches) / float64(pairs)
	}
}
