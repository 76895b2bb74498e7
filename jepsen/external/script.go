package external

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"syscall"
)

// Script is an executable that injects and heals a fault.
type Script struct {
	Path string
	Log  string          // the file that its output is appended to
	Env  func() []string // added to its environment at each call
}

// Call runs the script with the arguments verb and n. If ctx ends first, it kills the
// script and its children.
func (s Script) Call(ctx context.Context, verb string, n int) error {
	// A pipe would be held open by whatever the script leaves running.
	log, err := os.OpenFile(s.Log, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	fmt.Fprintf(log, "--- %s %d\n", verb, n)
	cmd := exec.CommandContext(ctx, s.Path, verb, strconv.Itoa(n))
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), s.Env()...), log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // out of Ctrl-C's reach
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s %s %d: %w; its output is in %s", s.Path, verb, n, cmp.Or(ctx.Err(), err), s.Log)
	}
	return nil
}
