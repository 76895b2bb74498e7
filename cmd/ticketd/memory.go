package main

import (
	"context"
	"io/fs"
	"log/slog"
	"math"
	"path"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// gcBallastBytes delays garbage collection on a small heap. In a cluster each log entry is a new
// buffer, so a member with few keys would otherwise collect dozens of times a second
// and spend a sixth of its time on it.
const gcBallastBytes = 32 << 20

// allocGCBallast allocates memory that counts as live heap. It is never touched, so it
// uses only address space.
func allocGCBallast() (free func()) {
	ballast := make([]byte, gcBallastBytes)
	return func() { runtime.KeepAlive(ballast) }
}

// memoryLimitInterval is how often the container's limit is read, since it can be
// changed while the server runs.
const memoryLimitInterval = 30 * time.Second

// limitHeap makes the garbage collector work harder near the container's memory
// limit. By default it would let the heap double, and the kernel would kill the
// process. GOMEMLIMIT overrides this.
func limitHeap(ctx context.Context, containerLimit memlimit.Provider, log *slog.Logger) {
	// The runtime counts the ballast, and the kernel does not.
	withBallast := func() (uint64, error) {
		limit, err := containerLimit()
		return limit + gcBallastBytes, err
	}
	limit, err := memlimit.Set(memlimit.WithProvider(withBallast), memlimit.WithRefreshInterval(ctx, memoryLimitInterval))
	if err != nil {
		log.Info("the heap is not limited; set GOMEMLIMIT if memory is", "reason", err)
	} else if limit != math.MaxInt64 {
		log.Info("limiting the heap", "bytes", limit)
	}
}

// orMemoryHigh lowers a container's hard limit to systemd's MemoryHigh=. Beyond that limit the
// kernel stalls the process, which costs a leader its leadership. root is the whole file system.
func orMemoryHigh(hardLimit memlimit.Provider, root fs.FS) memlimit.Provider {
	return func() (uint64, error) {
		limit, err := hardLimit()
		if high := memoryHigh(root); high != math.MaxUint64 && (err != nil || high < limit) {
			return high, nil
		}
		return limit, err
	}
}

// memoryHigh returns the lowest memory.high of this process's cgroup and those above it, or
// math.MaxUint64. Only version 2 of cgroups has that file.
func memoryHigh(root fs.FS) uint64 {
	lowest := uint64(math.MaxUint64)
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // without it there is no limit to find
	for line := range strings.Lines(string(groups)) {
		group, ok := strings.CutPrefix(strings.TrimSpace(line), "0::")
		if !ok {
			continue
		}
		for dir := path.Join("sys/fs/cgroup", group); strings.HasPrefix(dir, "sys/fs/cgroup"); dir = path.Dir(dir) {
			text, _ := fs.ReadFile(root, dir+"/memory.high") // a group without a limit lacks it, or has "max"
			if high, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64); err == nil {
				lowest = min(lowest, high)
			}
		}
	}
	return lowest
}
