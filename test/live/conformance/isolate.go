package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// The driver runs twice. The first process builds what is needed, for which it may use the
// network. It then starts the second in namespaces of its own, where there is only loopback
// and where the driver is the name server. That is how name lookups can be tested in any
// language. The second process is also the first of a PID namespace, so the kernel ends all
// servers and adapters with it, even paused ones.

// workDirVariable gives the second process its temporary directory.
const workDirVariable = "CONFORMANCE_WORK_DIR"

// errReported means that the output already says what has failed.
var errReported = errors.New("failed")

func prepareAndIsolate(o options, clients []*client) error {
	dir, err := os.MkdirTemp("", "conformance")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := prepare(o, clients, dir); err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	second := exec.Command(self, os.Args[1:]...)
	second.Env = append(os.Environ(), workDirVariable+"="+dir)
	second.Stdout, second.Stderr = os.Stdout, os.Stderr
	second.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWNET | unix.CLONE_NEWNS | unix.CLONE_NEWPID, Pdeathsig: unix.SIGKILL}
	if os.Getuid() != 0 {
		second.SysProcAttr.Cloneflags |= unix.CLONE_NEWUSER
		second.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}
		second.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}
	}
	runtime.LockOSThread() // Pdeathsig is sent when the starting thread ends
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt, unix.SIGTERM)
	if err := second.Start(); err != nil {
		return fmt.Errorf("create namespaces, which needs root or user namespaces (in Docker, --privileged): %w", err)
	}
	go func() {
		<-interrupts
		_ = second.Process.Kill()
	}()
	if err = second.Wait(); second.ProcessState.ExitCode() == 1 {
		return errReported
	}
	return err
}

// prepare builds the server and the adapters.
func prepare(o options, clients []*client, dir string) error {
	var steps [][]string
	if o.ticketd == "" {
		steps = append(steps, goBuild(builtServer, "./cmd/ticketd"))
	}
	if o.mutations {
		build, err := mutantBuild(dir)
		if err != nil {
			return err
		}
		steps = append(steps, build)
	}
	for _, c := range clients {
		if c.prepare != "" {
			steps = append(steps, []string{c.prepare})
		}
	}
	for _, step := range steps {
		if output, err := exec.Command(step[0], step[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%v: %w\n%s", step, err, output)
		}
	}
	return nil
}

// goBuild leaves out the debug information, which makes linking much faster.
func goBuild(program string, args ...string) []string {
	return append([]string{"go", "build", "-buildvcs=false", "-ldflags=-w", "-o", program}, args...)
}

// furnishNamespaces makes the new namespaces usable, and points name lookups at the driver.
func furnishNamespaces(dir string) error {
	if os.Getpid() != 1 {
		return fmt.Errorf("%s is for the driver's own use; unset it", workDirVariable)
	}
	// Otherwise the mounts below would reach the rest of the machine.
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("make the mounts private: %w", err)
	}
	if err := unix.Mount("proc", "/proc", "proc", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, ""); err != nil {
		return fmt.Errorf("mount /proc: %w", err)
	}
	for name, text := range map[string]string{
		// The resolver must outwait a slow answer, where it would normally give up after 5 s.
		"resolv.conf":   "nameserver " + nameServerIP + "\noptions timeout:30 attempts:1\n",
		"nsswitch.conf": "passwd: files\ngroup: files\nhosts: files dns\n",
	} {
		ours := filepath.Join(dir, name)
		if err := os.WriteFile(ours, []byte(text), 0o644); err != nil {
			return err
		}
		// Without either file, resolvers ask loopback anyway.
		if err := unix.Mount(ours, "/etc/"+name, "", unix.MS_BIND, ""); err != nil && !errors.Is(err, unix.ENOENT) {
			return fmt.Errorf("replace /etc/%s: %w", name, err)
		}
	}
	return errors.Join(raiseLoopback(), leaveTerminal())
}

// leaveTerminal makes `ticket run` behave the same wherever the suite is started.
func leaveTerminal() error {
	terminal, err := os.Open("/dev/tty")
	if err != nil {
		return nil // there is none
	}
	defer terminal.Close()
	return os.NewSyscallError("leave the terminal", unix.IoctlSetInt(int(terminal.Fd()), unix.TIOCNOTTY, 0))
}

func raiseLoopback() error {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	request, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	request.SetUint16(unix.IFF_UP)
	return os.NewSyscallError("bring up loopback", unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, request))
}
