package main

import (
	"errors"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"ticketing/test/cluster"
)

// server is a server, cluster or baseline that takes part in a comparison.
type server struct {
	target  string
	command string // for the record
	held    int    // keys that it holds throughout
	loads   []load
	create  func() (nodes, error)
	nodes   // set while it runs
}

// nodes are a server's processes, numbered from 1: a *cluster.Cluster or *processes.
type nodes interface {
	StartAll() error
	Start(number int, args ...string) error
	Kill(number int) error
	PID(number int) int
	Addrs() []string
	Close() error
}

func (s *server) holding(keys int) *server {
	s.held = keys
	return s
}

func (c *comparison) program(name string) string { return filepath.Join(c.bin, name) }

func (c *comparison) ticketd(args []string, loads ...load) *server {
	return &server{target: "ticketd", loads: loads, command: "ticketd serve " + strings.Join(args, " "),
		create: newProcesses(1, func(p *processes, _ int) *exec.Cmd {
			return cluster.Command{Program: c.program("ticketd"), Args: append([]string{"--listen=" + p.addrs[0]}, args...)}.Standalone()
		})}
}

func (c *comparison) ticketdCluster(loads ...load) *server {
	return &server{target: "ticketd", loads: loads, command: "ticketd serve --cluster=NAME --data-dir=DIR, three nodes",
		create: func() (nodes, error) {
			return cluster.New(cluster.Options{Program: c.program("ticketd"), Dir: filepath.Join(c.scratch, "cluster"), Nodes: 3})
		}}
}

func (c *comparison) redis(args []string, loads ...load) *server {
	args = slices.Concat(args, []string{"--dir", c.scratch, "--maxclients", strconv.Itoa(c.size.idle + spareConns)})
	return &server{target: "redis", loads: loads, command: fmt.Sprintf("redis-server %q", args),
		create: newProcesses(1, func(p *processes, _ int) *exec.Cmd {
			host, port, _ := net.SplitHostPort(p.addrs[0])
			return exec.Command("redis-server", append([]string{"--bind", host, "--port", port}, args...)...)
		})}
}

func (c *comparison) etcd(count int, loads ...load) *server {
	return &server{target: "etcd", loads: loads, command: fmt.Sprintf("etcd with its defaults, nodes: %d (benchmarks/etcdserver)", count),
		create: newProcesses(count, func(p *processes, i int) *exec.Cmd {
			var members []string
			for j, addr := range p.peerAddrs {
				members = append(members, fmt.Sprintf("etcd%d=http://%s", j, addr))
			}
			name := fmt.Sprint("etcd", i)
			return exec.Command(c.program("etcdserver"), "--name="+name, "--dir="+filepath.Join(c.scratch, name),
				"--client=http://"+p.addrs[i], "--peer=http://"+p.peerAddrs[i], "--cluster="+strings.Join(members, ","))
		})}
}

// echo is the baseline of the sockets.
func (c *comparison) echo(loads ...load) *server {
	return &server{target: "echo", loads: loads, command: "echoserver (benchmarks/echoserver)",
		create: newProcesses(1, func(p *processes, _ int) *exec.Cmd { return exec.Command(c.program("echoserver"), p.addrs[0]) })}
}

// disk is the baseline of the disk.
func disk(loads ...load) *server {
	return &server{target: "disk", loads: loads, create: newProcesses(0, nil),
		command: fmt.Sprintf("append %d bytes and fdatasync, sequentially (benchmarks.Syncs)", commitBytes)}
}

// processes are the nodes of any server but a ticketd cluster.
type processes struct {
	command          func(p *processes, i int) *exec.Cmd
	addrs, peerAddrs []string
	running          map[int]*cluster.Process
}

func newProcesses(count int, command func(p *processes, i int) *exec.Cmd) func() (nodes, error) {
	return func() (nodes, error) {
		ports, err := cluster.FreePorts(2 * count)
		if err != nil {
			return nil, err
		}
		var addrs []string
		for _, port := range ports {
			addrs = append(addrs, fmt.Sprint("127.0.0.1:", port))
		}
		return &processes{command, addrs[:count], addrs[count:], map[int]*cluster.Process{}}, nil
	}
}

// readyLine matches those of etcdserver and echoserver, ticketd, and Redis.
var readyLine = regexp.MustCompile(`^ready$|msg=ready|Ready to accept connections`)

// start launches the nodes from first to last before it waits for any, since a node
// of etcd is only ready with a majority.
func (p *processes) start(first, last int) error {
	if first > last {
		return nil
	}
	process, err := cluster.Start(p.command(p, first-1), &cluster.Log{}, readyLine.MatchString)
	if err != nil {
		return err
	}
	p.running[first] = process
	if err := p.start(first+1, last); err != nil {
		return err
	}
	return process.AwaitReady()
}

func (p *processes) StartAll() error                     { return p.start(1, len(p.addrs)) }
func (p *processes) Start(number int, _ ...string) error { return p.start(number, number) }
func (p *processes) Kill(number int) error               { return p.running[number].Kill() }
func (p *processes) PID(number int) int                  { return p.running[number].PID() }
func (p *processes) Addrs() []string                     { return p.addrs }

func (p *processes) Close() (err error) {
	for _, process := range p.running {
		err = errors.Join(err, process.Kill())
	}
	return err
}
