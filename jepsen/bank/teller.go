package bank

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"ticketing/test/kit/cluster"
)

// teller is one process of a teller program, with which the bank exchanges lines.
type teller struct {
	process *cluster.Process
	in, out *os.File // our ends of its standard input and output
	lines   *bufio.Reader
}

// startTeller returns when the teller says that it is ready.
func startTeller(program string, env []string, log *cluster.Log) (*teller, error) {
	stdin, in, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer stdin.Close()
	out, stdout, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(err, in.Close())
	}
	cmd := exec.Command(program, "work")
	cmd.Env, cmd.Stdin, cmd.Stdout = env, stdin, stdout
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // Ctrl-C is for the harness, which then ends the tellers
	process, err := cluster.Start(cmd, log, nil)
	stdout.Close() // or a teller that exits would not be noticed
	if err != nil {
		return nil, errors.Join(err, in.Close(), out.Close())
	}
	t := &teller{process: process, in: in, out: out, lines: bufio.NewReader(out)}
	word, _, err := t.hear()
	if err == nil && word != "ready" {
		err = fmt.Errorf(`it began with %q instead of "ready"`, word)
	}
	if err != nil {
		return nil, errors.Join(err, t.kill())
	}
	return t, nil
}

// say sends a line. If the teller has exited, the next hear reports that.
func (t *teller) say(format string, args ...any) { fmt.Fprintf(t.in, format+"\n", args...) }

// hear returns the first word of the teller's next line, and the rest.
func (t *teller) hear() (word, rest string, err error) {
	if err := t.out.SetReadDeadline(time.Now().Add(answerPatience)); err != nil {
		return "", "", err
	}
	line, err := t.lines.ReadString('\n')
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return "", "", fmt.Errorf("it did not answer within %v", answerPatience)
	case err != nil:
		return "", "", errors.New("it exited, or closed its output")
	}
	word, rest, _ = strings.Cut(strings.TrimSpace(line), " ")
	return word, rest, nil
}

// kill ends the teller and its descendants at once, as a crash of their machine would.
func (t *teller) kill() (err error) {
	if t.process.Running() {
		stopped, stopErr := stopTree(t.process.PID())
		err = errors.Join(stopErr, stopped.kill())
	}
	return errors.Join(err, t.process.Kill(), t.in.Close(), t.out.Close())
}
