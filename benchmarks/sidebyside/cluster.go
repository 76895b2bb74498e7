package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"ticketing/benchmarks"
	"ticketing/test/cluster"
)

// ticketdThree is a cluster of three on this machine.
func (c *comparison) ticketdThree(loads ...load) *contestant {
	return &contestant{
		target: "ticketd", loads: loads,
		said: "ticketd serve --cluster=NAME --data-dir=DIR, three of them (ticketd init before)",
		start: func() (*running, error) {
			f, err := cluster.New(cluster.Options{Program: c.program("ticketd"), Dir: filepath.Join(c.scratch, "ticketd-three"), Nodes: 3})
			if err != nil {
				return nil, err
			}
			if err := f.StartAll(); err != nil {
				return nil, errors.Join(err, f.Close())
			}
			return &running{
				addrs: f.Addrs(), stop: f.Close, bench: c.ticketbench("ticketd", f.Addrs()),
				kill: func(addr string) (func() error, error) {
					number := slices.Index(f.Addrs(), addr) + 1
					return func() error { return comeBack(f, number) }, f.Kill(number)
				},
			}, nil
		},
	}
}

// comeBack starts a node and waits until it follows.
func comeBack(f *cluster.Cluster, number int) error {
	ctx, cancel := context.WithTimeout(context.Background(), gapTimeout)
	defer cancel()
	if err := f.Start(number); err != nil {
		return err
	}
	for ; !f.Ready(ctx, number); time.Sleep(10 * time.Millisecond) {
		if ctx.Err() != nil {
			return fmt.Errorf("node %d is of no use after %v: %s", number, gapTimeout, f.Log(number))
		}
	}
	return nil
}

// etcd is killed at the end: it has no more to do, and a node that stops in the
// orderly way waits for others that are gone.
func (c *comparison) etcd(nodes int, loads ...load) *contestant {
	return &contestant{
		target: "etcd", loads: loads,
		said: fmt.Sprintf("etcd %s with its defaults, nodes: %d (benchmarks/etcdserver)", c.machine.Etcd, nodes),
		start: func() (*running, error) {
			servers, err := benchmarks.StartEtcd(c.program("etcdserver"), filepath.Join(c.scratch, "etcd-"+strconv.Itoa(nodes)), nodes)
			if err != nil {
				return nil, err
			}
			var addrs []string
			for _, s := range servers {
				addrs = append(addrs, s.Addr)
			}
			return &running{
				addrs: addrs, bench: c.ticketbench("etcd", addrs),
				stop: func() error {
					var errs []error
					for _, s := range servers {
						errs = append(errs, s.Kill())
					}
					return errors.Join(errs...)
				},
				kill: func(addr string) (func() error, error) {
					i := slices.Index(addrs, addr)
					return func() error {
						again, err := servers[i].EtcdAgain()
						if err == nil {
							servers[i] = again
						}
						return err
					}, servers[i].Kill()
				},
			}, nil
		},
	}
}
