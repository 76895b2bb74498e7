package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

// placement gives the servers of a part and their generator processors of their own. Otherwise
// the figures depend on where the scheduler puts them. It is empty if they are not pinned.
type placement struct {
	ServerCPUs    []int `json:"server_cpus,omitempty"`
	GeneratorCPUs []int `json:"generator_cpus,omitempty"`
}

// pinned marks servers whose part is pinned where there are enough processors.
func pinned(servers []*server) []*server {
	for _, s := range servers {
		s.pinned = true
	}
	return servers
}

// place gives the generator up to half of cpus. It needs one for it, and one for each node.
func place(cpus []int, nodes int) placement {
	generator := min(len(cpus)/2, len(cpus)-nodes)
	if generator < 1 {
		return placement{}
	}
	return placement{cpus[:len(cpus)-generator], cpus[len(cpus)-generator:]}
}

// Pinning is for report.tmpl.
func (p placement) Pinning() string {
	if p.ServerCPUs == nil {
		return "no"
	}
	return fmt.Sprintf("%d + %d", len(p.ServerCPUs), len(p.GeneratorCPUs))
}

// startServers starts them on their processors, and leaves this process on the generator's, so that
// all that it starts from then on runs there. The caller calls unpin, also after an error.
func (c *comparison) startServers(servers []*server) (err error) {
	if !c.unpinned && slices.ContainsFunc(servers, func(s *server) bool { return s.pinned }) {
		cpus, err := allowedCPUs()
		if err != nil {
			return err
		}
		nodes := 0
		for _, s := range servers {
			nodes = max(nodes, len(s.Addrs()))
		}
		c.placement = place(cpus, nodes)
	}
	// A server sizes itself by the processors that it has at its start, so it cannot be moved later.
	if err := moveTo(c.placement.ServerCPUs); err != nil {
		return err
	}
	for _, s := range servers {
		if err := s.StartAll(); err != nil {
			return err
		}
	}
	return moveTo(c.placement.GeneratorCPUs)
}

func (c *comparison) unpin() error {
	all := slices.Concat(c.placement.ServerCPUs, c.placement.GeneratorCPUs)
	c.placement = placement{}
	return moveTo(all)
}

// allowedCPUs are those on which this process may run.
func allowedCPUs() (cpus []int, err error) {
	var set unix.CPUSet
	if err := unix.SchedGetaffinity(0, &set); err != nil {
		return nil, fmt.Errorf("read which processors may be used: %w", err)
	}
	for cpu := 0; len(cpus) < set.Count(); cpu++ {
		if set.IsSet(cpu) {
			cpus = append(cpus, cpu)
		}
	}
	return cpus, nil
}

// moveTo binds all threads of this process to cpus, if there are any. Its children inherit that.
func moveTo(cpus []int) error {
	var set unix.CPUSet
	for _, cpu := range cpus {
		set.Set(cpu)
	}
	moved := map[string]bool{}
	// A thread may start another before it is moved, so look again until there is no new one.
	for again := len(cpus) > 0; again; {
		threads, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return err
		}
		again = false
		for _, thread := range threads {
			if moved[thread.Name()] {
				continue
			}
			moved[thread.Name()], again = true, true
			id, err := strconv.Atoi(thread.Name())
			if err == nil {
				err = unix.SchedSetaffinity(id, &set)
			}
			if err != nil && !errors.Is(err, unix.ESRCH) { // the thread may have ended
				return fmt.Errorf("pin to the processors %v: %w", cpus, err)
			}
		}
	}
	return nil
}
