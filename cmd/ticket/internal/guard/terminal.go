package guard

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// placement is the process group that the command runs in.
type placement int64

const (
	backgroundGroup placement = iota // its own; there may be no terminal at all
	foregroundGroup                  // its own, which gets the terminal
	sharedGroup                      // ticket's, whose other members need the terminal too
)

// terminal is a descriptor of the controlling terminal.
type terminal int

const noTerminal terminal = -1

func openTerminal() terminal {
	fd, err := syscall.Open("/dev/tty", syscall.O_RDONLY|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	if err != nil {
		return noTerminal
	}
	return terminal(fd)
}

func (t terminal) close() { _ = syscall.Close(int(t)) }

// foreground returns the process group that has the terminal, or -1.
func (t terminal) foreground() int {
	group, err := unix.IoctlGetInt(int(t), unix.TIOCGPGRP)
	if err != nil {
		return -1
	}
	return group
}

func (t terminal) ours() bool { return t.foreground() == syscall.Getpgrp() }

// give fails only if the terminal or the group is gone.
func (t terminal) give(group int) { _ = unix.IoctlSetPointerInt(int(t), unix.TIOCSPGRP, group) }

// takeBack takes the terminal from the command or from a dead group, but not from
// a shell that has put ticket in the background.
func (t terminal) takeBack(command int) {
	if group := t.foreground(); group > 1 && (group == command || syscall.Kill(-group, 0) == syscall.ESRCH) {
		t.give(syscall.Getpgrp())
	}
}

func (t terminal) placement() placement {
	switch {
	case !t.ours():
		return backgroundGroup
	case syscall.Getpgrp() != os.Getpid(), inPipeline(), groupHasOthers():
		return sharedGroup
	}
	return foregroundGroup
}

// inPipeline also covers a partner that the shell has yet to start.
func inPipeline() bool {
	if session, _ := unix.Getsid(0); session == os.Getpid() {
		return false // there is no shell
	}
	for _, f := range []*os.File{os.Stdout, os.Stderr} {
		if info, err := f.Stat(); err == nil && info.Mode()&(os.ModeNamedPipe|os.ModeSocket) != 0 {
			return true
		}
	}
	return false
}
