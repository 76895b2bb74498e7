package main

import (
	"fmt"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ticketing/server"
	"ticketing/test/kit/need"
	"ticketing/test/kit/rawclient"
	"ticketing/test/kit/require"
)

// shrinkingFS says that its gigabyte is free, except for what a test has taken.
type shrinkingFS struct {
	vfs.FS
	takenBytes *atomic.Uint64
}

func (fs shrinkingFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: 1e9 - fs.takenBytes.Load(), TotalBytes: 1e9}, nil
}

// awaitVerdict returns once each server's verdict matches the pattern, and its page agrees: the banner has
// the title, or there is none if that is empty.
func (s *stage) awaitVerdict(pattern, title string) {
	s.t.Helper()
	for _, member := range s.servers {
		asked := stage{t: s.t, flags: []string{"--http", member.Addresses().HTTP}}
		require.Eventually(s.t, "the verdict matches "+pattern, func() bool {
			code, stdout, _ := asked.ticket("status")
			verdict, _, _ := strings.Cut(stdout, "\n")
			return code == 0 && regexp.MustCompile(pattern).MatchString(verdict)
		})
		require.Eventually(s.t, fmt.Sprintf("the banner is %q", title), func() bool {
			problem := require.Value(member.Status(s.t.Context())).Problem
			return problem == nil && title == "" || problem != nil && problem.Title == title
		})
		if code, _, stderr := asked.ticket("status", "--ready"); code != 0 {
			s.t.Errorf("a server is not ready: %s", stderr)
		}
	}
}

// fillConnections takes all connections of a server, until the test ends.
func (s *stage) fillConnections(node int) {
	for range s.configs[node-1].MaxConns {
		require.Eventually(s.t, "a client gets in", func() bool {
			conn, err := rawclient.Dial(s.servers[node-1].Addresses().Listen, "")
			if err == nil {
				s.t.Cleanup(func() { conn.Close() })
			}
			return err == nil
		})
	}
}

func TestTheVerdictOnAClusterThatRunsOutOfRoom(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	var taken [3]atomic.Uint64
	s := stageCluster(t, func(node int, cfg *server.Config) {
		cfg.FS = shrinkingFS{cfg.FS, &taken[node-1]}
		cfg.MaxConns = 3
		steadyLeader(node, cfg)
	})
	s.awaitFormed()
	s.lead(1)
	s.fillConnections(2)
	s.awaitVerdict("^OK", "")

	const refuses = "^DEGRADED: --max-conns is reached.*; the members are healthy$"
	s.fillConnections(1)
	s.awaitVerdict(refuses, "Connections full")

	taken[2].Store(1e9)
	s.awaitVerdict("^DEGRADED: .* the disk of node 3 has no room for its next log file$", "Node 3 out of disk space")
	if require.Value(s.servers[0].Status(t.Context())).SurvivesLoss {
		t.Error("the cluster is said to survive a loss")
	}

	taken[2].Store(0)
	taken[0].Store(1e9)
	s.awaitVerdict("^DEGRADED: .* the disk of node 1 has no room for its next log file$", "Node 1 out of disk space")

	taken[0].Store(970e6)
	s.awaitVerdict(refuses, "Connections full")
}

func TestTheVerdictOnAStandaloneServerThatRunsOutOfRoom(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	var taken atomic.Uint64
	s := stageStandalone(t, func(cfg *server.Config) {
		cfg.FS = shrinkingFS{cfg.FS, &taken}
		cfg.MaxConns = 3
	})
	s.awaitVerdict("^OK", "")
	s.fillConnections(1)
	s.awaitVerdict("^DEGRADED: --max-conns is reached, so new clients are refused$", "Connections full")

	taken.Store(1e9)
	s.awaitVerdict("^DEGRADED: the disk of the server has no room for its next log file$", "Disk full")
	s.awaitFindings("disk_space: The disk of the server has no room", "limit: …3 of 3 client connections")
}
