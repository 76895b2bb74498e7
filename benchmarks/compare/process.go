package main

import (
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"ticketing/internal/api"
)

// gauges reads figures of one running node, and keeps the first error.
type gauges struct {
	server *server
	node   int
	err    error
}

func (g *gauges) number(name, text string) (value float64) {
	if _, err := fmt.Sscan(text, &value); err != nil && g.err == nil {
		g.err = fmt.Errorf("read %s of %s: %w", name, g.server.target, err)
	}
	return value
}

func (g *gauges) proc(file, name string) float64 {
	return g.number(name, procValue(fmt.Sprint(g.server.PID(g.node), "/", file), name))
}

func (g *gauges) residentBytes() float64 { return 1024 * g.proc("status", "VmRSS") }
func (g *gauges) peakBytes() float64     { return 1024 * g.proc("status", "VmHWM") }

// metric reads one of ticketd's metrics without labels.
func (g *gauges) metric(name string) float64 {
	if g.err != nil {
		return 0
	}
	admin := api.HTTPClient{Do: (&http.Client{Timeout: time.Minute}).Do, Secret: g.server.adminSecret}
	var page []byte
	page, g.err = admin.Ask(context.Background(), http.MethodGet, "http://"+g.server.HTTP(g.node)+"/metrics")
	_, value, _ := strings.Cut(string(page), "\n"+name+" ")
	return g.number(name, value)
}

// cpuTime is the processor time of all nodes.
func (s *server) cpuTime() (total time.Duration, err error) {
	for i := range s.Addrs() {
		t, err := s.cpuTimeOf(i + 1)
		if err != nil {
			return 0, err
		}
		total += t
	}
	return total, nil
}

func (s *server) cpuTimeOf(node int) (time.Duration, error) {
	return cpuTimeOfPID(s.target, s.PID(node))
}

// cpuTimeOfPID does not ask /proc, which would count in ticks of 10 ms.
func cpuTimeOfPID(name string, pid int) (time.Duration, error) {
	var t unix.Timespec
	clock := int32(^pid<<3 | 2) // as clock_getcpuclockid(3) makes it
	if err := unix.ClockGettime(clock, &t); err != nil {
		return 0, fmt.Errorf("read the processor time of %s: %w", name, err)
	}
	return time.Duration(t.Nano()), nil
}

// diskUsage is the space allocated below dir. Files of a running store may vanish meanwhile.
func diskUsage(dir string) (bytes float64) {
	_ = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		var stat unix.Stat_t
		if unix.Lstat(path, &stat) == nil {
			bytes += 512 * float64(stat.Blocks)
		}
		return nil
	})
	return bytes
}
