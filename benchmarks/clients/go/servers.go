package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"ticketing/test/cluster"
)

// servers are the running processes of one side.
type servers struct {
	addrs []string
	stops []func() error
}

func (s *servers) stop() (err error) {
	for _, stop := range s.stops {
		err = errors.Join(err, stop())
	}
	return err
}

// starter starts servers that keep their data below dir, and waits until they are ready.
// The caller stops them, also after an error.
type starter func(s *servers, dir string) error

func inMemory(ticketd string) starter {
	return func(s *servers, _ string) error {
		server, err := cluster.Launch(cluster.Command{Program: program(ticketd), Args: []string{"--memory"}}.Standalone())
		if err == nil {
			s.addrs, s.stops = []string{server.Addr}, append(s.stops, server.Kill)
		}
		return err
	}
}

func threeNodes(ticketd string) starter {
	return func(s *servers, dir string) error {
		c, err := cluster.New(cluster.Options{Program: program(ticketd), Dir: dir, Nodes: 3})
		if err != nil {
			return err
		}
		s.addrs, s.stops = c.Addrs(), append(s.stops, c.Close)
		if err := c.StartAll(); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		return c.AwaitSettled(ctx)
	}
}

func startRedis(s *servers, _ string) error {
	ports, err := cluster.FreePorts(1)
	if err != nil {
		return err
	}
	s.addrs = []string{fmt.Sprint("127.0.0.1:", ports[0])}
	return s.launch(exec.Command(*redis, "--bind", "127.0.0.1", "--port", fmt.Sprint(ports[0]), "--save", "", "--dir", *work))
}

func startEtcd(s *servers, dir string) error {
	const nodes = 3
	ports, err := cluster.FreePorts(2 * nodes)
	if err != nil {
		return err
	}
	var members []string
	for i := range nodes {
		s.addrs = append(s.addrs, fmt.Sprint("127.0.0.1:", ports[i]))
		members = append(members, fmt.Sprintf("etcd%d=http://127.0.0.1:%d", i, ports[nodes+i]))
	}
	var commands []*exec.Cmd
	for i, member := range members {
		name, peer, _ := strings.Cut(member, "=")
		commands = append(commands, exec.Command(program("etcdserver"), "--name="+name, "--dir="+filepath.Join(dir, name),
			"--client=http://"+s.addrs[i], "--peer="+peer, "--cluster="+strings.Join(members, ",")))
	}
	return s.launch(commands...)
}

// readyLine matches those of etcdserver and Redis.
var readyLine = regexp.MustCompile(`^ready$|Ready to accept connections`)

// launch starts all commands before it waits for any, since a node of etcd is only ready with a majority.
func (s *servers) launch(commands ...*exec.Cmd) (err error) {
	var processes []*cluster.Process
	for _, cmd := range commands {
		p, err := cluster.Start(cmd, &cluster.Log{}, readyLine.MatchString)
		if err != nil {
			return err
		}
		processes, s.stops = append(processes, p), append(s.stops, p.Kill)
	}
	for _, p := range processes {
		err = errors.Join(err, p.AwaitReady())
	}
	return err
}
