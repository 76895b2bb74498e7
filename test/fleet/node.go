package fleet

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"

	"ticketing/test/process"
)

// node is one member of the fleet, whether it runs or not.
type node struct {
	number             int
	dir                string
	client, peer, http string
	tls                string // for clients by TLS; empty: none
	wire3              string // for clients on wire 3; empty: none
	back               string // where it listens for members; peer is where they find it
	place              Place  // nil: this machine
	store              string // the id of the one that was made last
	log                process.Log

	mu   sync.Mutex
	last *process.Process // that was started last; nil: none
}

// running is the node's process, nil if none lives. Any goroutine.
func (n *node) running() *process.Process {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.last == nil || !n.last.Running() {
		return nil
	}
	return n.last
}

// start returns when the node says that it is ready.
func (n *node) start(cmd *exec.Cmd) error {
	if n.running() != nil {
		return fmt.Errorf("node %d runs already", n.number)
	}
	var p *process.Process
	err := n.enter(func() (err error) {
		p, err = process.Start(cmd, &n.log, func(line string) bool { return strings.Contains(line, "msg=ready ") })
		return err
	})
	if err != nil {
		return n.failed(err)
	}
	n.mu.Lock()
	n.last = p
	n.mu.Unlock()
	return n.failed(p.AwaitReady())
}

// failed says which node it was, if there is an error.
func (n *node) failed(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("node %d: %w", n.number, err)
}

// enter calls f where the node is.
func (n *node) enter(f func() error) error {
	if n.place == nil {
		return f()
	}
	return n.place.Enter(f)
}

// living is the node's process, or an error if none lives.
func (n *node) living() (*process.Process, error) {
	if p := n.running(); p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("node %d does not run", n.number)
}

func (n *node) signal(sig os.Signal) error {
	p, err := n.living()
	if err != nil {
		return err
	}
	return n.failed(p.Signal(sig))
}

// Kill ends a node at once (SIGKILL).
func (f *Fleet) Kill(number int) error {
	n := f.nodes[number-1]
	p, err := n.living()
	if err != nil {
		return err
	}
	return n.failed(p.Kill())
}

// Stop ends a node in the orderly way (SIGTERM): it hands leadership over first.
func (f *Fleet) Stop(number int) error {
	n := f.nodes[number-1]
	p, err := n.living()
	if err != nil {
		return err
	}
	return n.failed(p.Stop())
}

// Pause stops a node's execution (SIGSTOP) until Resume.
func (f *Fleet) Pause(number int) error { return f.nodes[number-1].signal(syscall.SIGSTOP) }

// Resume lets a paused node go on (SIGCONT).
func (f *Fleet) Resume(number int) error { return f.nodes[number-1].signal(syscall.SIGCONT) }

// PID is the process of a node that was started last.
func (f *Fleet) PID(number int) int {
	n := f.nodes[number-1]
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.last.PID()
}

// Running reports whether a node's process lives. Any goroutine.
func (f *Fleet) Running(number int) bool { return f.nodes[number-1].running() != nil }
