package main

import (
	"cmp"
	"debug/buildinfo"
	"fmt"
	"os"
	"runtime"
	"strings"
	"time"

	"ticketing/benchmarks"
	"ticketing/internal/release"
)

// machine is what the figures of one comparison have in common.
type machine struct {
	Time    string  `json:"time"`
	Release string  `json:"release"` // that the commit is, or leads up to
	Commit  string  `json:"commit"`
	CPU     string  `json:"cpu"`
	CPUs    int     `json:"cpus"`
	Kernel  string  `json:"kernel"`
	Go      string  `json:"go"`
	Redis   string  `json:"redis,omitempty"` // its version, where it takes part
	Etcd    string  `json:"etcd,omitempty"`  // the same
	FsyncUS float64 `json:"fsync_us"`        // median time to append 4 KiB and make them durable
	// Busy is the load average before the comparison. Other work distorts the figures.
	Busy  float64 `json:"busy"`
	Short bool    `json:"short,omitempty"`
	// Congestion is TCP's congestion control, where the comparison sets it.
	Congestion string `json:"congestion,omitempty"`
}

// inspectMachine fills in c.machine. It fails if a peer that parts need is missing.
func (c *comparison) inspectMachine(parts []part) (err error) {
	commit, _ := output("git", "describe", "--always", "--dirty") // fails outside a clone
	c.machine = machine{
		Time: time.Now().UTC().Format(time.RFC3339), Commit: cmp.Or(commit, "unknown"), Go: runtime.Version(),
		CPU: cmp.Or(procValue("cpuinfo", "model name"), runtime.GOARCH), CPUs: runtime.NumCPU(),
		Kernel: "Linux " + procValue("sys/kernel/osrelease", ""), Short: c.machine.Short, Release: release.Number(),
	}
	if _, err := fmt.Sscan(procValue("loadavg", ""), &c.machine.Busy); err != nil {
		return fmt.Errorf("read the load average: %w", err)
	}
	for _, name := range needs(parts) {
		switch name {
		case "redis":
			c.machine.Redis, err = redisVersion()
		case "etcd":
			c.machine.Etcd, err = etcdVersion(c.program("etcdserver"))
		}
		if err != nil {
			return err
		}
	}
	syncs, err := benchmarks.Syncs(c.scratch, 4096, 200*time.Millisecond)
	c.machine.FsyncUS = syncs.P50 / 2 // a pair is two syncs
	return err
}

func redisProgram() string { return cmp.Or(os.Getenv("REDIS_SERVER"), "redis-server") }

func redisVersion() (string, error) {
	out, err := output(redisProgram(), "--version")
	if err != nil {
		return "", fmt.Errorf("redis-server is missing (Debian: apt-get install redis-server): %w", err)
	}
	_, version, _ := strings.Cut(out, "v=")
	version, _, _ = strings.Cut(version, " ")
	return version, nil
}

// etcdVersion is that of the module which program was built from.
func etcdVersion(program string) (string, error) {
	info, err := buildinfo.ReadFile(program)
	if err != nil {
		return "", fmt.Errorf("etcd's server is missing (benchmarks/run builds it): %w", err)
	}
	for _, module := range info.Deps {
		if module.Path == "go.etcd.io/etcd/server/v3" {
			return strings.TrimPrefix(module.Version, "v"), nil
		}
	}
	return "", fmt.Errorf("%s was not built from etcd", program)
}

// procValue returns what follows name on its line in a file of /proc, or "".
func procValue(file, name string) string {
	text, _ := os.ReadFile("/proc/" + file)
	_, rest, _ := strings.Cut(string(text), name)
	value, _, _ := strings.Cut(rest, "\n")
	return strings.Trim(value, "\t :")
}
