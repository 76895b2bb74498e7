package cluster

import (
	"os/exec"
	"syscall"
)

// killWithParent uses SIGKILL, which also ends a paused process.
func killWithParent(cmd *exec.Cmd) {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
}
