package workload

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"ticketing/jepsen/record"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/rawclient"
	"ticketing/test/model/history"
)

const pausedWorkload = "paused"

// pause is a client process that is stopped while it holds a lock, and its rival.
type pause struct {
	*guarded
	pool    *ClientPool
	rival   *client
	lasting context.Context // done when the process is to continue
	effect  atomic.Pointer[string]
}

// Pause starts a client in a process of its own, and sends it SIGSTOP once it holds a
// lock. Another client then waits for that lock, and effect is empty until it has got
// it. After resume the process uses its stale token. All of this is in the history.
func (c *ClientPool) Pause() (effect func() string, resume func() error) {
	place := len(c.clients) + int(c.pauses.Add(1))
	lasting, end := context.WithCancel(c.stopping)
	p := &pause{
		guarded: guard(c, fmt.Sprint(pausedWorkload, "-", place), 1, registerHold),
		pool:    c, lasting: lasting, rival: newClient(c, place, pausedWorkload, nil, rawclient.V2),
	}
	p.effect.Store(new(string))
	done := make(chan error, 1)
	c.running.Go(func() { done <- p.run() })
	return func() string { return *p.effect.Load() }, func() error {
		end()
		select {
		case err := <-done:
			return err
		case <-time.After(answerTime.most):
			return nil // the rival is still looking for a leader
		}
	}
}

// run starts one process after another until one gets the lock.
func (p *pause) run() error {
	defer p.rival.disconnect()
	for p.lasting.Err() == nil {
		key := p.keys.take(0, keyUsesMax)
		if _, err := p.rival.release(key, noToken); err != nil || p.lasting.Err() != nil { // finds the leader
			continue
		}
		if nc, err := p.rival.dial(p.rival.handshake); err == nil {
			if err := p.runProcess(nc, key); err != nil {
				return fmt.Errorf("client process: %w", err)
			}
		}
		_ = p.rival.pause(afterTrouble)
	}
	return nil
}

func (p *pause) runProcess(server net.Conn, key string) error {
	var log cluster.Log
	process, pipe, err := startChild(server, &log)
	if err != nil {
		return err
	}
	defer pipe.Close()
	p.record(process, pipe, key)
	if code := process.ExitCode(); code != 0 {
		return fmt.Errorf("exit code %d: %s", code, log.Tail())
	}
	return nil
}

// startChild hands server over to a new client process, and returns a two-way pipe to it.
func startChild(server net.Conn, log *cluster.Log) (*cluster.Process, *os.File, error) {
	socket, err := relay(server)
	if err != nil {
		server.Close()
		return nil, nil, err
	}
	defer socket.Close()
	ours, theirs, err := socketPair()
	if err != nil {
		return nil, nil, err
	}
	defer theirs.Close()
	// This path still works when the program is rebuilt during a run.
	cmd := &exec.Cmd{Path: "/proc/self/exe", Args: []string{childName}, ExtraFiles: []*os.File{socket, theirs}}
	process, err := cluster.Start(cmd, log, nil)
	if err != nil {
		ours.Close()
	}
	return process, ours, err
}

// relay returns a socket that leads to server, because a TLS connection cannot be passed to a process.
// When either of them is closed, so is the other.
func relay(server net.Conn) (*os.File, error) {
	ours, theirs, err := socketPair()
	if err != nil {
		return nil, err
	}
	defer ours.Close()
	child, err := net.FileConn(ours)
	if err != nil {
		theirs.Close()
		return nil, err
	}
	forward := func(to, from net.Conn) {
		_, _ = io.Copy(to, from) // the process takes any end for a lost connection
		to.Close()
	}
	go forward(server, child)
	go forward(child, server)
	return theirs, nil
}

func socketPair() (ours, theirs *os.File, err error) {
	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, nil, err
	}
	return os.NewFile(uintptr(pair[0]), "child"), os.NewFile(uintptr(pair[1]), "parent"), nil
}

// record puts the steps of a client process into the history, until it exits.
func (p *pause) record(process *cluster.Process, pipe *os.File, key string) {
	var (
		pool         = p.pool
		number, conn = int(pool.numbers.Add(1)), int(pool.conns.Add(1))
		in, out      = json.NewDecoder(pipe), json.NewEncoder(pipe)
		op           = record.Op{Workload: pausedWorkload, Node: p.rival.target, Wire: int(rawclient.V2)}
		place        int
		values       []int
		rival        sync.WaitGroup
	)
	defer rival.Wait()
	for err := out.Encode(p.rival.acquiring(key, 0, childLease)); err == nil; err = out.Encode(struct{}{}) {
		var s step
		if in.Decode(&s) != nil {
			return
		}
		switch s.Kind {
		case stepSend:
			op.Op = s.Op
			op.Client, op.Conn, op.Call, op.Return = number, conn, pool.now(), pool.now()
			place = pool.recorder.asked(op)
		case stepAnswer:
			op.Outcome, op.Token, op.Return = s.Op.Outcome, s.Op.Token, pool.now()
			pool.recorder.settled(place, op)
		case stepRead:
			values, _ = p.registers.read(number, []string{key}, s.Op.Token) // the key is new
			_ = process.Signal(syscall.SIGSTOP)
			context.AfterFunc(p.lasting, func() { _ = process.Signal(syscall.SIGCONT) })
			rival.Go(func() { p.takeOver(s.Op) })
		case stepWrite:
			p.registers.write(number, []string{key}, s.Op.Token, []int{values[0] + 1})
		}
	}
}

// takeOver has the rival acquire the lock of the stopped process and use its counter.
func (p *pause) takeOver(grant history.Op) {
	for p.lasting.Err() == nil {
		got, _ := p.rival.acquire(grant.Key, childLease, childLease)
		if got.Outcome == history.Granted {
			_ = p.hold(p.rival, got.Keys(), got.Token, childLease)
			effect := fmt.Sprintf("the stopped process lost %s: token %d followed its token %d", grant.Key, got.Token, grant.Token)
			p.effect.Store(&effect)
			return
		}
		_ = p.rival.pause(afterTrouble)
	}
}
