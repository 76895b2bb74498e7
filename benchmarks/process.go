package benchmarks

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"ticketing/test/cluster"
)

// Server is a process that Start began. One goroutine at a time may use it.
type Server struct {
	*cluster.Process

	Addr string // where clients connect
	TLS  string // where clients of ticketd connect by TLS, if it was told to listen
	// Wire3 and Wire3TLS are for those on wire 3.
	Wire3, Wire3TLS string
	HTTP            string // ticketd's HTTP side

	cmd *exec.Cmd
}

// StartTicketd starts program with serve, args, and free ports on loopback, and
// returns when it says that it is ready.
func StartTicketd(program string, args ...string) (*Server, error) {
	args = append([]string{"serve", "--listen=127.0.0.1:0", "--http=127.0.0.1:0", "--log-format=json"}, args...)
	s := &Server{cmd: exec.Command(program, args...)}
	if err := s.start(s.readyLine); err != nil {
		return nil, err
	}
	return s, s.AwaitReady()
}

// StartRedis starts redis-server with args, on a free port on loopback, and
// returns when it accepts connections. An error that is exec.ErrNotFound says
// that this machine has none.
func StartRedis(args ...string) (*Server, error) {
	addr, err := freeAddr()
	if err != nil {
		return nil, err
	}
	_, port, _ := net.SplitHostPort(addr)
	args = append([]string{"--bind", "127.0.0.1", "--port", port}, args...)
	return startAt(addr, exec.Command("redis-server", args...))
}

// StartEcho starts program, an echoserver, on a free port on loopback, and
// returns when it accepts connections.
func StartEcho(program string) (*Server, error) {
	addr, err := freeAddr()
	if err != nil {
		return nil, err
	}
	return startAt(addr, exec.Command(program, addr))
}

// startAt starts what listens at addr, and returns when it accepts connections.
func startAt(addr string, cmd *exec.Cmd) (*Server, error) {
	s := &Server{Addr: addr, cmd: cmd}
	if err := s.start(nil); err != nil {
		return nil, err
	}
	ready := make(chan struct{})
	go s.knock(ready)
	return s, s.Await(ready)
}

// StartEtcd starts nodes (1 or 3) of program, an etcdserver, with their data in
// dir and free ports on loopback, and returns when all of them say that they are
// ready.
func StartEtcd(program, dir string, nodes int) ([]*Server, error) {
	var servers []*Server
	var peers, members []string
	for i := range nodes {
		addr, err := freeAddr()
		peer, err1 := freeAddr()
		if err := errors.Join(err, err1); err != nil {
			return nil, err
		}
		name := "n" + strconv.Itoa(i+1)
		servers = append(servers, &Server{Addr: addr})
		peers = append(peers, peer)
		members = append(members, name+"=http://"+peer)
	}
	for i, s := range servers {
		name := "n" + strconv.Itoa(i+1)
		s.cmd = exec.Command(program, "--name="+name, "--dir="+filepath.Join(dir, name), "--client=http://"+s.Addr,
			"--peer=http://"+peers[i], "--cluster="+strings.Join(members, ","))
		if err := s.start(etcdReadyLine); err != nil {
			return nil, errors.Join(err, killAll(servers[:i]))
		}
	}
	for _, s := range servers {
		if err := s.AwaitReady(); err != nil {
			return nil, errors.Join(err, killAll(servers))
		}
	}
	return servers, nil
}

func etcdReadyLine(line string) bool { return line == "ready" }

// EtcdAgain starts a node of etcd anew that was killed, where it was and with its
// data, and returns when it says that it is ready.
func (s *Server) EtcdAgain() (*Server, error) {
	again := &Server{Addr: s.Addr, cmd: exec.Command(s.cmd.Path, s.cmd.Args[1:]...)}
	if err := again.start(etcdReadyLine); err != nil {
		return nil, err
	}
	return again, again.AwaitReady()
}

// killAll ends servers whose start has failed half-way.
func killAll(servers []*Server) error {
	var errs []error
	for _, s := range servers {
		errs = append(errs, s.Kill())
	}
	return errors.Join(errs...)
}

// freeAddr is an address on loopback that is this process's, whoever listens there.
func freeAddr() (string, error) {
	ports, err := cluster.FreePorts(1)
	if err != nil {
		return "", err
	}
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(ports[0])), nil
}

func (s *Server) start(isReady func(line string) bool) (err error) {
	s.Process, err = cluster.Start(s.cmd, &cluster.Log{}, isReady)
	return err
}

// readyLine knows ticketd's ready line, and takes the addresses from it.
func (s *Server) readyLine(text string) bool {
	var line struct {
		Msg, Listen, TLS, Listen3, HTTP string
		Listen3TLS                      string `json:"listen3_tls"`
	}
	if json.Unmarshal([]byte(text), &line) != nil || line.Msg != "ready" {
		return false
	}
	s.Addr, s.TLS, s.Wire3, s.Wire3TLS, s.HTTP = line.Listen, line.TLS, line.Listen3, line.Listen3TLS, line.HTTP
	return true
}

// knock closes ready once a connection is taken.
func (s *Server) knock(ready chan struct{}) {
	for {
		nc, err := net.DialTimeout("tcp", s.Addr, openTimeout)
		if err == nil {
			nc.Close()
			close(ready)
			return
		}
		select {
		case <-s.Ended():
			return
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// ResidentBytes is how much memory the process has at this moment.
func (s *Server) ResidentBytes() (uint64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.PID()))
	if err != nil {
		return 0, err
	}
	_, rest, found := bytes.Cut(status, []byte("VmRSS:"))
	var kib uint64
	if _, err := fmt.Sscanf(string(rest), "%d kB", &kib); !found || err != nil {
		return 0, fmt.Errorf("no VmRSS for process %d: %w", s.PID(), err)
	}
	return kib << 10, nil
}
