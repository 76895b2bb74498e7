package external

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"ticketing/jepsen/record"
	"ticketing/test/kit/cluster"
	"ticketing/test/model/history"
)

// Workload is a running program that prints the history of its requests.
type Workload struct {
	process      *cluster.Process
	name, output string
	start        time.Time
}

// StartWorkload starts program for a run that began at start. Its output goes into dir.
func StartWorkload(program, dir string, start time.Time, env []string) (*Workload, error) {
	w := &Workload{name: filepath.Base(program), output: filepath.Join(dir, "workload.jsonl"), start: start}
	output, err := os.Create(w.output)
	if err != nil {
		return nil, err
	}
	defer output.Close()
	cmd := exec.Command(program)
	cmd.Env = slices.Concat(os.Environ(), env, []string{fmt.Sprint("JEPSEN_START_NS=", monotonicAt(start))})
	cmd.Stdout = output
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // Ctrl-C must not cut its history short
	w.process, err = cluster.Start(cmd, &cluster.Log{File: filepath.Join(dir, "workload.log")}, nil)
	return w, err
}

// monotonicAt returns CLOCK_MONOTONIC at t, which Go does not expose. Each estimate is
// too late by the time between its two readings, so the smallest is the best.
func monotonicAt(t time.Time) int64 {
	best := int64(math.MaxInt64)
	for range 100 {
		var now unix.Timespec
		since := time.Since(t)
		_ = unix.ClockGettime(unix.CLOCK_MONOTONIC, &now) // this clock always exists
		best = min(best, now.Nano()-int64(since))
	}
	return best
}

// Finish stops the program and appends its requests to r. If the program fails, nothing
// is added: a history with gaps would show violations that did not happen.
func (w *Workload) Finish(r *record.Run) error {
	if err := w.process.Stop(); err != nil {
		return err
	}
	ops, err := record.ReadOps(w.output)
	if err != nil {
		return err
	}
	now := int64(time.Since(w.start))
	if i := slices.IndexFunc(ops, func(o record.Op) bool { return o.Return > now }); i >= 0 {
		return fmt.Errorf(`%s:%d: "return" is in the future; subtract JEPSEN_START_NS`, w.output, i+1)
	}
	var clients, conns int
	for i := range r.Ops {
		clients, conns = max(clients, r.Ops[i].Client+1), max(conns, r.Ops[i].Conn+1)
	}
	for _, o := range ops {
		o.Client, o.Conn, o.Workload = o.Client+clients, o.Conn+conns, cmp.Or(o.Workload, w.name)
		r.Ops = append(r.Ops, o)
	}
	r.End = now
	if !slices.ContainsFunc(ops, func(o record.Op) bool { return o.Outcome == history.Granted }) {
		return errors.New(w.name + " recorded no grant")
	}
	return nil
}
