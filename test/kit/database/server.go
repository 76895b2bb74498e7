// Package database runs throw-away storage servers for tests and tools that fence real data.
// Each listens on a free port of 127.0.0.1, requires a random password, and keeps its files in a
// temporary directory that Stop removes. The script "install" in this folder gets the programs.
//
// It is not part of the Go API.
package database

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"syscall"

	"ticketing/test/kit/cluster"
)

// nobody is the user and group of the servers if this process is root, which PostgreSQL refuses.
const nobody = 65534

// server is what all kinds of server have in common.
type server struct {
	dir     string
	port    string
	log     cluster.Log
	process *cluster.Process
	quit    syscall.Signal // ends the server at once, together with its children
}

// prepare chooses the directory and the port.
func (s *server) prepare(name string, quit syscall.Signal) error {
	ports, err := cluster.FreePorts(1)
	if err != nil {
		return err
	}
	s.port, s.quit = strconv.Itoa(ports[0]), quit
	if s.dir, err = os.MkdirTemp("", "ticketing-"+name+"-"); err != nil {
		return err
	}
	if os.Geteuid() == 0 {
		return os.Chown(s.dir, nobody, nobody)
	}
	return nil
}

// command runs a program in the server's directory, as the owner of that directory. It passes
// on none of the caller's settings, which are meant for the caller's own databases.
func (s *server) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Dir = s.dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + s.dir, "TMPDIR=" + s.dir, "LC_ALL=C"}
	if os.Geteuid() == 0 {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	}
	return cmd
}

// start starts the server, and waits for the line with which it says that it is ready.
func (s *server) start(cmd *exec.Cmd, isReady func(line string) bool) (err error) {
	if s.process, err = cluster.Start(cmd, &s.log, isReady); err != nil {
		return fmt.Errorf("start %s in %s: %w", cmd.Path, s.dir, err)
	}
	return s.process.AwaitReady()
}

// Addr is the server's address, as host:port.
func (s *server) Addr() string { return "127.0.0.1:" + s.port }

// Stop ends the server, also if clients are still connected, and removes its files.
func (s *server) Stop() error {
	if s.process != nil {
		if err := s.process.Signal(s.quit); err != nil {
			return err
		}
		<-s.process.Ended()
	}
	return os.RemoveAll(s.dir)
}

// stopIfFailed is deferred by the functions that start a server, so that they leave nothing behind.
func (s *server) stopIfFailed(err *error) {
	if *err != nil {
		*err = errors.Join(*err, s.Stop())
	}
}

func run(cmd *exec.Cmd) error {
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("run %s in %s: %w: %s", cmd.Path, cmd.Dir, err, out)
	}
	return nil
}
