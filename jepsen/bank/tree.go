package bank

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// headStart is for how long a resumed process runs before its parent does.
const headStart = 50 * time.Millisecond

// tree is a stopped process and its stopped descendants, parents first. A signal to a process
// group would not do, because `ticket run` spreads its processes over several groups.
type tree []int

// stopTree stops a process and all of its descendants. It looks for the children of a process
// only once that is stopped, because it then neither starts more of them nor frees their IDs.
func stopTree(root int) (tree, error) {
	stopped := tree{root}
	for i := 0; i < len(stopped); i++ {
		if err := signal(stopped[i], syscall.SIGSTOP); err != nil {
			return stopped, err
		}
		for !settled(stopped[i]) {
			time.Sleep(time.Millisecond)
		}
		children, err := childrenOf(stopped[i])
		if err != nil {
			return stopped, err
		}
		stopped = append(stopped, children...)
	}
	return stopped, nil
}

// resume continues the children first. That is the worst case: the command of `ticket run`
// writes before its guard can end it.
func (t tree) resume() (err error) {
	for i, pid := range slices.Backward(t) {
		if err = errors.Join(err, signal(pid, syscall.SIGCONT)); i > 0 {
			time.Sleep(headStart)
		}
	}
	return err
}

func (t tree) kill() (err error) {
	for _, pid := range slices.Backward(t) {
		err = errors.Join(err, signal(pid, syscall.SIGKILL))
	}
	return err
}

func signal(pid int, sig syscall.Signal) error {
	if err := syscall.Kill(pid, sig); err != nil && err != syscall.ESRCH {
		return fmt.Errorf("send %v to process %d: %w", sig, pid, err)
	}
	return nil
}

// settled reports whether every thread of a process has stopped or ended.
func settled(pid int) bool {
	threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid)) // none if it has ended
	return !slices.ContainsFunc(threads, func(thread os.DirEntry) bool {
		state, _, alive := readStat(fmt.Sprintf("/proc/%d/task/%s/stat", pid, thread.Name()))
		return alive && !strings.Contains("TZX", state)
	})
}

func childrenOf(pid int) (children []int, err error) {
	entries, err := os.ReadDir("/proc")
	for _, entry := range entries {
		if child, err := strconv.Atoi(entry.Name()); err == nil {
			if _, parent, _ := readStat("/proc/" + entry.Name() + "/stat"); parent == pid {
				children = append(children, child)
			}
		}
	}
	return children, err
}

// readStat reads a stat file of /proc. The fields follow the program's name, which may contain anything.
func readStat(file string) (state string, parent int, alive bool) {
	stat, _ := os.ReadFile(file)
	_, err := fmt.Sscan(string(stat[bytes.LastIndexByte(stat, ')')+1:]), &state, &parent)
	return state, parent, err == nil
}
