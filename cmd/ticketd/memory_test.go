package main

import (
	"log/slog"
	"math"
	"runtime"
	"runtime/debug"
	"testing"
	"testing/fstest"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// This process has a small heap, like a server with few keys.
func TestLittleGarbageIsLeftAlone(t *testing.T) {
	defer allocGCBallast()()
	runtime.GC()
	cycles := func() uint32 {
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return m.NumGC
	}
	first := cycles()
	const rounds = 8
	for range rounds * gcBallastBytes >> 16 {
		garbage = make([]byte, 1<<16)
	}
	if n := cycles() - first; n == 0 || n > rounds+1 {
		t.Errorf("%d collections for %d times the spare garbage", n, rounds)
	}
}

var garbage []byte

func TestHeapLimitFollowsTheContainer(t *testing.T) {
	const container, unlimited = 2 << 30, math.MaxInt64
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	for name, tc := range map[string]struct {
		err      error
		override string
		want     int64
	}{
		"limit":      {want: (container + gcBallastBytes) * 9 / 10},
		"no limit":   {err: memlimit.ErrNoLimit, want: unlimited},
		"no cgroup":  {err: memlimit.ErrNoCgroup, want: unlimited},
		"GOMEMLIMIT": {override: "off", want: unlimited},
	} {
		t.Setenv("GOMEMLIMIT", tc.override)
		debug.SetMemoryLimit(unlimited)
		limitHeap(t.Context(), func() (uint64, error) { return container, tc.err }, slog.New(slog.DiscardHandler))
		if got := debug.SetMemoryLimit(-1); got != tc.want {
			t.Errorf("%s: heap limit %d, want %d", name, got, tc.want)
		}
	}
}

func TestMemoryHighCountsAsALimit(t *testing.T) {
	const service = "0::/system.slice/ticketd.service\n"
	for name, tc := range map[string]struct {
		cgroup            string
		unit, slice, root string // their memory.high
		hard, want        uint64 // 0 for no limit
	}{
		"neither":             {cgroup: service, unit: "max\n", slice: "max\n"},
		"MemoryHigh":          {cgroup: service, unit: "100\n", slice: "max\n", want: 100},
		"below MemoryMax":     {cgroup: service, unit: "100\n", hard: 200, want: 100},
		"above MemoryMax":     {cgroup: service, unit: "300\n", hard: 200, want: 200},
		"lower for the slice": {cgroup: service, unit: "300\n", slice: "100\n", want: 100},
		"in a container":      {cgroup: "0::/\n", root: "100\n", want: 100},
		"version 1":           {cgroup: "4:memory:/system.slice\n", slice: "100\n", hard: 200, want: 200},
	} {
		hardLimit := func() (uint64, error) {
			if tc.hard == 0 {
				return 0, memlimit.ErrNoLimit
			}
			return tc.hard, nil
		}
		got, err := orMemoryHigh(hardLimit, fstest.MapFS{
			"proc/self/cgroup":                                       {Data: []byte(tc.cgroup)},
			"sys/fs/cgroup/memory.high":                              {Data: []byte(tc.root)},
			"sys/fs/cgroup/system.slice/memory.high":                 {Data: []byte(tc.slice)},
			"sys/fs/cgroup/system.slice/ticketd.service/memory.high": {Data: []byte(tc.unit)},
		})()
		if got != tc.want || (err != nil) != (tc.want == 0) {
			t.Errorf("%s: got %d, %v, want %d", name, got, err, tc.want)
		}
	}
}
