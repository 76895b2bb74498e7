package cluster

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"

	"ticketing/internal/portmarks"
)

// NothingHeldFlag tells a server that it need not wait, whatever its environment says.
const NothingHeldFlag = "--grant-after=0s"

// WaitingEnv is what a server's environment needs for the default waiting period, or that of this process's TICKETD_GRANT_AFTER.
func WaitingEnv() []string {
	if os.Getenv(strings.TrimSuffix(grantAfterVariable, "=")) != "" {
		return nil
	}
	return []string{DefaultWaitingPeriod}
}

// Found begins the log of a cluster on disk without a waiting period. It then kills the nodes,
// because a process with --grant-after 0 would not wait after an outage either.
func (c *Cluster) Found(ctx context.Context) (err error) {
	defer func() { err = errors.Join(err, c.Close()) }()
	for _, n := range c.Numbers() {
		if err := c.Start(n, NothingHeldFlag); err != nil {
			return err
		}
	}
	return c.AwaitSettled(ctx)
}

// Marks are the files in which a server with a waiting period notes that it has used the ports of m.
func (m *Machine) Marks() (files []string) {
	for _, address := range []string{m.Client, m.TLS, m.Wire3, m.HTTP} {
		if _, port, err := net.SplitHostPort(address); err == nil {
			files = append(files, filepath.Join(string(portmarks.Machine()), "ticketd-port-"+port))
		}
	}
	return files
}

// RemoveMarks cleans up once m is not needed any more. Its ports are reserved for this process, so no other server relies on them.
func (m *Machine) RemoveMarks() (err error) {
	for _, file := range m.Marks() {
		// Another user's server may have left the file before.
		if failure := os.Remove(file); !errors.Is(failure, os.ErrNotExist) && !errors.Is(failure, os.ErrPermission) {
			err = errors.Join(err, failure)
		}
	}
	return err
}
