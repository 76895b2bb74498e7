package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// usage is what a process has used. Wall time is not part of it, because on a busy machine a
// healthy test can take any amount of that.
type usage struct {
	Processor time.Duration
	Asleep    time.Duration // while no thread ran, or waited for a processor or the disk
	Bytes     int64         // of resident memory
}

// An outcome is how a run of a test ended.
type outcome string

const (
	passed   outcome = "passes"
	failed   outcome = "fails"
	spinning outcome = "exceeds its processor time"
	hanging  outcome = "hangs"
	growing  outcome = "exceeds its memory"
)

const (
	pollInterval = 20 * time.Millisecond
	clockTick    = 10 * time.Millisecond // the unit of times in /proc
)

// runWithin runs cmd, and kills it if it exceeds a limit.
func runWithin(cmd *exec.Cmd, limit usage) (outcome, usage, error) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return "", usage{}, err
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	poll := time.NewTicker(pollInterval)
	defer poll.Stop()
	var used usage
	for result := failed; ; {
		select {
		case err := <-ended:
			used.Processor = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
			if err == nil {
				result = passed
			}
			return result, used, nil
		case <-poll.C:
			used.observe(cmd.Process.Pid)
			if excess := used.excess(limit); excess != "" {
				result = excess
				_ = cmd.Process.Kill() // fails only if it has just ended
			}
		}
	}
}

func (u usage) excess(limit usage) outcome {
	switch {
	case u.Processor > limit.Processor:
		return spinning
	case u.Asleep > limit.Asleep:
		return hanging
	case u.Bytes > limit.Bytes:
		return growing
	}
	return ""
}

// The fields of /proc/PID/stat, counted from the one after the program's name.
const (
	statState         = 0
	statUserTicks     = 11
	statSystemTicks   = 12
	statResidentPages = 21
)

// observe adds one poll of a process.
func (u *usage) observe(pid int) {
	stat := readStat(fmt.Sprintf("/proc/%d/stat", pid))
	if stat == nil {
		return
	}
	field := func(i int) int64 {
		n, _ := strconv.ParseInt(stat[i], 10, 64)
		return n
	}
	u.Processor = time.Duration(field(statUserTicks)+field(statSystemTicks)) * clockTick
	u.Bytes = max(u.Bytes, field(statResidentPages)*int64(os.Getpagesize()))
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
	for _, name := range threads {
		if stat := readStat(name); stat == nil || stat[statState] != "S" {
			return
		}
	}
	u.Asleep += pollInterval
}

// readStat returns nil if the process or thread has ended.
func readStat(name string) []string {
	text, _ := os.ReadFile(name)
	fields := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
	if len(fields) <= statResidentPages {
		return nil
	}
	return fields
}

// output runs a tool in dir and returns what it prints.
func output(dir, program string, args ...string) (string, error) {
	cmd := exec.Command(program, args...)
	var complaints bytes.Buffer
	cmd.Dir, cmd.Stderr = dir, &complaints
	text, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", cmd, err, &complaints)
	}
	return string(text), nil
}
