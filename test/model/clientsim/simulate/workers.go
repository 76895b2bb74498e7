package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	"ticketing/test/model/clientsim"
	"ticketing/test/model/mutation/active"
)

// patience is how long one order may take in real time. Virtual time stands still while a goroutine spins.
const patience = 20 * time.Minute

// program is a built worker.
type program struct {
	path    string
	isExact bool
	bug     string // the planted bug that its processes enable, or ""
}

// build builds the worker in dir, with the files of base replaced. If that fails with the edits, it says why on out,
// and builds it without them.
func build(dir string, base overlay, edits []edit, out io.Writer) (*program, error) {
	p := &program{path: filepath.Join(dir, "worker"), isExact: true}
	exact := overlay{map[string]string{}}
	maps.Copy(exact.Replace, base.Replace)
	var err error
	for _, e := range edits {
		if err == nil {
			err = exact.apply(e, dir)
		}
	}
	if err == nil {
		err = p.compile(exact, "exact")
	}
	if err == nil {
		return p, nil
	}
	p.isExact = false
	if err := p.compile(base, ""); err != nil {
		return nil, err
	}
	fmt.Fprintf(out, "The overlay does not fit this Go, so a seed gives the same faults but not the same run: %v\n", err)
	return p, nil
}

func (p *program) compile(o overlay, tags string) error {
	flag, err := o.write(filepath.Dir(p.path))
	if err != nil {
		return err
	}
	said, err := exec.Command("go", "build", flag, "-tags="+tags, "-o", p.path, "ticketing/test/model/clientsim/worker").CombinedOutput()
	if err != nil {
		return fmt.Errorf("go build: %w\n%s", err, said)
	}
	return nil
}

// worker is a running process of a program.
type worker struct {
	cmd     *exec.Cmd
	orders  io.WriteCloser
	reports *os.File
	said    bytes.Buffer
}

func (p *program) start() (*worker, error) {
	w := &worker{cmd: exec.Command(p.path)}
	w.cmd.Env = append(os.Environ(), active.Variable+"="+p.bug)
	w.cmd.Stdout, w.cmd.Stderr = &w.said, &w.said
	reports, theirEnd, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer theirEnd.Close()
	w.reports, w.cmd.ExtraFiles = reports, []*os.File{theirEnd}
	if w.orders, err = w.cmd.StdinPipe(); err == nil {
		err = w.cmd.Start()
	}
	if err != nil {
		reports.Close()
		return nil, err
	}
	return w, nil
}

// ask stops the worker if it fails.
func (w *worker) ask(order clientsim.Order) (report clientsim.Report, err error) {
	if err = json.NewEncoder(w.orders).Encode(order); err == nil {
		_ = w.reports.SetReadDeadline(time.Now().Add(patience)) // without one, it only waits longer
		err = json.NewDecoder(w.reports).Decode(&report)
	}
	if err != nil {
		w.stop()
		return report, fmt.Errorf("seed %d has crashed or hangs (%w):\n%s", order.Seed, err, &w.said)
	}
	return report, nil
}

func (w *worker) stop() {
	_ = w.cmd.Process.Kill() // it may have ended by itself
	_ = w.cmd.Wait()
	w.reports.Close()
}

// askOnce carries out one order in a new process.
func (p *program) askOnce(order clientsim.Order) (clientsim.Report, error) {
	w, err := p.start()
	if err != nil {
		return clientsim.Report{}, err
	}
	defer w.stop()
	return w.ask(order)
}

// search carries out first with so many seeds, and yields the reports in the order of their seeds. A run needs a
// whole process, so there is one for each processor.
func (p *program) search(first clientsim.Order, runs int) iter.Seq2[clientsim.Report, error] {
	type result struct {
		report clientsim.Report
		err    error
	}
	return func(yield func(clientsim.Report, error) bool) {
		var running sync.WaitGroup
		defer running.Wait()
		over := make(chan struct{})
		defer close(over)
		lanes := make([]chan result, min(runtime.GOMAXPROCS(0), runs))
		for lane := range lanes {
			w, err := p.start()
			if err != nil {
				yield(clientsim.Report{}, err)
				return
			}
			lanes[lane] = make(chan result, 64)
			running.Go(func() {
				defer w.stop()
				for i := lane; i < runs; i += len(lanes) {
					order := first
					order.Seed += uint64(i)
					report, err := w.ask(order)
					select {
					case lanes[lane] <- result{report, err}:
					case <-over:
						return
					}
					if err != nil || isClosed(over) {
						return
					}
				}
			})
		}
		for i := range runs {
			if r := <-lanes[i%len(lanes)]; !yield(r.report, r.err) || r.err != nil {
				return
			}
		}
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
