package benchmarks

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"sync"
	"syscall"
	"time"
)

// Run makes one run. The error is of the generator or of a connection; what a
// server refused is counted in Result.Errors.
func Run(cfg Config) (Result, error) {
	if err := cfg.Check(); err != nil {
		return Result{}, err
	}
	workers, err := cfg.workers()
	defer closeAll(workers)
	if err != nil {
		return Result{}, err
	}
	length := cfg.For
	if cfg.Hold > 0 {
		length = holdTimeout
	}
	errs := make([]error, len(workers))
	var all sync.WaitGroup
	start := time.Now()
	for i, w := range workers {
		w.start = start
		all.Go(func() { errs[i] = w.run(length) })
	}
	all.Wait()
	return cfg.result(workers), errors.Join(errs...)
}

// workers connects: half the processors are for the server.
func (c *Config) workers() ([]*worker, error) {
	d := c.driver()
	addr, err := findLeader(d, c.Addrs)
	if err != nil {
		return nil, err
	}
	workers := make([]*worker, min(max(runtime.NumCPU()/2, 1), c.Conns))
	own := rand.Uint64() | ownKeys
	for i := range workers {
		w := &worker{
			driver: d, buf: make([]byte, readBytes), random: rand.NewPCG(own, uint64(i)),
			shared: uint64(c.Keys), counter: own + uint64(i)<<40, timeoutPercent: uint64(c.TimeoutPercent), timeoutWait: c.TimeoutWait,
			latency: newLatencies(), late: newLatencies(),
		}
		if c.Hold > 0 {
			w.holding = true
			w.counter, w.last = uint64(i*c.Hold/len(workers)), uint64((i+1)*c.Hold/len(workers))
		}
		workers[i] = w
	}
	for i := range c.Conns {
		w := workers[i%len(workers)]
		cn, err := c.connect(w, addr)
		if err != nil {
			return workers, fmt.Errorf("connection %d to %s: %w", i+1, addr, err)
		}
		w.conns = append(w.conns, cn)
	}
	if c.Rate > 0 {
		c.paced(workers)
	}
	return workers, nil
}

// Idle opens connections that do nothing, calls while with them, and closes them.
func Idle(target string, addrs []string, conns int, while func() error) error {
	cfg := Config{Target: target, Addrs: addrs, Conns: conns, Pipeline: 1, For: 1}
	if err := cfg.Check(); err != nil {
		return err
	}
	workers, err := cfg.workers()
	defer closeAll(workers)
	if err != nil {
		return err
	}
	return while()
}

func dial(addr string) (net.Conn, error) {
	nc, err := net.DialTimeout("tcp", addr, openTimeout)
	if err == nil {
		err = nc.SetDeadline(time.Now().Add(openTimeout))
	}
	return nc, err
}

// connect opens a connection and takes it out of the hands of package net,
// whose own epoll would only cost time.
func (c *Config) connect(w *worker, addr string) (*conn, error) {
	nc, err := dial(addr)
	if err != nil {
		return nil, err
	}
	defer nc.Close()
	cn := newConn(w, c.Pipeline)
	if err := w.driver.open(nc, cn); err != nil {
		return nil, err
	}
	file, err := nc.(*net.TCPConn).File()
	if err != nil {
		return nil, err
	}
	cn.file, cn.fd = file, int(file.Fd())
	if err := syscall.SetNonblock(cn.fd, true); err != nil {
		file.Close()
		return nil, err
	}
	return cn, nil
}

func closeAll(workers []*worker) {
	for _, w := range workers {
		for _, c := range w.conns {
			c.file.Close()
		}
	}
}
