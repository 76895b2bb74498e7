package load

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// Measure returns what this process uses during d. pairs tells how many it has made so far.
func Measure(d time.Duration, pairs func() int64) (Figures, error) {
	a, errBefore := soFar(pairs)
	time.Sleep(d)
	b, errAfter := soFar(pairs)
	return Figures{
		Seconds: b.Seconds - a.Seconds, Pairs: b.Pairs - a.Pairs, ProcessorSeconds: b.ProcessorSeconds - a.ProcessorSeconds,
		Allocations: b.Allocations - a.Allocations, Writes: b.Writes - a.Writes,
	}, errors.Join(errBefore, errAfter)
}

var start = time.Now()

func soFar(pairs func() int64) (f Figures, err error) {
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	var times syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &times); err != nil {
		return f, err
	}
	f = Figures{
		Seconds: time.Since(start).Seconds(), Pairs: float64(pairs()),
		ProcessorSeconds: float64(times.Utime.Nano()+times.Stime.Nano()) / 1e9, Allocations: float64(memory.Mallocs),
	}
	counters, err := os.ReadFile("/proc/self/io")
	if err == nil {
		_, writes, _ := strings.Cut(string(counters), "syscw:")
		_, err = fmt.Sscan(writes, &f.Writes)
	}
	return f, err
}
