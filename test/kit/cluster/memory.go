package cluster

import (
	"context"
	"fmt"
	"net/http"
	"strings"
)

func (c *Cluster) inMemory() bool { return c.opt.MaxLeaseInMemory != 0 }

// memoryFlags make n a member of a cluster in memory.
func (c *Cluster) memoryFlags(n *node) []string {
	var entries []string
	for _, member := range c.members() {
		entries = append(entries, member.at().Flag())
	}
	return []string{
		"--memory", fmt.Sprint("--max-lease=", c.opt.MaxLeaseInMemory), "--members", strings.Join(entries, " "), "--address", n.at().Flag(),
	}
}

// awaitAlive waits until p, the process of n, passes /healthz. A process in memory is not ready before a majority runs.
func (n *node) awaitAlive(p *Process) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	alive := make(chan struct{})
	go func() {
		defer close(alive)
		_ = Poll(ctx, func() bool { // it fails only once nobody waits any more
			code, _, _ := n.request(ctx, http.MethodGet, "/healthz")
			return code == http.StatusOK
		})
	}()
	return p.Await(alive)
}
