package main

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"time"
)

// redisPrimary is the number of the node that the other two follow.
const redisPrimary = 1

// triesIOThreads is false on a small machine. On two processors, I/O threads halve the rate of three Redis.
func triesIOThreads() bool { return runtime.NumCPU() >= 4 }

// threeRedisVariants returns three Redis without I/O threads, and perhaps three with. The faster count.
func (c *comparison) threeRedisVariants(target string) (variants []*server) {
	if triesIOThreads() {
		threads := strconv.Itoa(min(runtime.NumCPU()/2, 8))
		s := c.threeRedis(target, "--io-threads", threads, "--io-threads-do-reads", "yes")
		s.ioThreads = true
		s.variant += ", " + threads + " I/O threads"
		variants = append(variants, s)
	}
	return append(variants, c.threeRedis(target))
}

// threeRedis is a primary with two replicas, which each sync before they answer.
func (c *comparison) threeRedis(target string, args ...string) *server {
	const count = 3
	version, _ := redisVersion() // inspectMachine reports a missing program
	s := &server{target: target, variant: version, tls: target == threeRedisWithTLS}
	args = append(args, "--appendonly", "yes", "--appendfsync", "always", "--save", "", "--repl-diskless-sync-delay", "0")
	if s.tls {
		// The cipher is the one that Go prefers. OpenSSL would take a slower one between the servers.
		args = append(args, "--tls-replication", "yes", "--tls-auth-clients", "no", "--tls-ciphersuites", "TLS_AES_128_GCM_SHA256")
	}
	s.command = fmt.Sprintf("a primary and two replicas of redis-server %q", args)

	var dirs [count]string
	command := func(p *processes, i int) *exec.Cmd {
		host, port, _ := net.SplitHostPort(p.addrs[i])
		own := []string{"--bind", host, "--dir", dirs[i]}
		if s.tls {
			own = append(own, "--port", "0", "--tls-port", port, "--tls-cert-file", c.tls.cert, "--tls-key-file", c.tls.key, "--tls-ca-cert-file", c.tls.ca)
		} else {
			own = append(own, "--port", port)
		}
		if i+1 != redisPrimary {
			primaryHost, primaryPort, _ := net.SplitHostPort(p.addrs[redisPrimary-1])
			own = append(own, "--replicaof", primaryHost, primaryPort)
		}
		return exec.Command(redisProgram(), slices.Concat(own, args)...)
	}
	s.create = func() (nodes, error) {
		for i := range dirs {
			dir, err := os.MkdirTemp(c.scratch, target)
			if err != nil {
				return nil, err
			}
			dirs[i] = dir
		}
		all, err := newProcesses(count, command)()
		if !s.tls {
			return replicatedRedis{all, net.Dial}, err
		}
		s.caFile = c.tls.ca
		return replicatedRedis{all, (&tls.Dialer{Config: c.tls.client}).Dial}, err
	}
	return c.loadedBy(s, "go", theirGoLoad+"replicated", 1)
}

func (s *server) isThreeRedis() bool {
	return s.target == threeRedisWithTLS || s.target == threeRedisWithoutTLS
}

// replicatedRedis are the nodes of threeRedis.
type replicatedRedis struct {
	nodes
	dial func(network, addr string) (net.Conn, error)
}

// StartAll returns when both replicas have confirmed a write. The load waits for only one, and so would not miss the other.
func (r replicatedRedis) StartAll() error {
	if err := r.nodes.StartAll(); err != nil {
		return err
	}
	conn, err := r.dial("tcp", r.Addrs()[redisPrimary-1])
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		return err
	}
	if _, err := fmt.Fprint(conn, "SET started yes\r\nWAIT 2 0\r\n"); err != nil {
		return err
	}
	replies := bufio.NewReader(conn)
	for _, want := range []string{"+OK\r\n", ":2\r\n"} {
		got, err := replies.ReadString('\n')
		if err != nil {
			return fmt.Errorf("wait for the replicas of Redis: %w", err)
		}
		if got != want {
			return fmt.Errorf("wait for the replicas of Redis: the primary answered %q", got)
		}
	}
	return nil
}
