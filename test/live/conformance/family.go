package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// A family is a process with all its descendants. A process group would miss some of them,
// such as the guard and the command of `ticket run`.

// family returns the IDs of a family, parents first.
func family(root int) []int {
	children := map[int][]int{}
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		if pid, err := strconv.Atoi(entry.Name()); err == nil {
			_, parent := readStat("/proc/" + entry.Name())
			children[parent] = append(children[parent], pid)
		}
	}
	members := []int{root}
	for i := 0; i < len(members); i++ {
		members = append(members, children[members[i]]...)
	}
	return members
}

// readStat reads a process's or a thread's folder in /proc. The state is empty if it is gone.
func readStat(dir string) (state string, parent int) {
	text, _ := os.ReadFile(dir + "/stat")
	afterName := text[strings.LastIndexByte(string(text), ')')+1:]
	_, _ = fmt.Sscan(string(afterName), &state, &parent)
	return state, parent
}

// threads returns the folders in /proc of all threads of a family.
func threads(root int) (dirs []string) {
	for _, pid := range family(root) {
		more, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid)) // the pattern is valid
		dirs = append(dirs, more...)
	}
	return dirs
}

// signalFamily goes from parents to children, except that children are continued first. So a
// parent never sees its child stopped, which would look like Ctrl-Z to it.
func signalFamily(root int, signal syscall.Signal) {
	members := family(root)
	if signal == syscall.SIGCONT {
		slices.Reverse(members)
	}
	for _, pid := range members {
		_ = syscall.Kill(pid, signal) // it may have exited meanwhile
	}
}

// stopFamily stops the first member that still runs, and reports whether there was none.
func stopFamily(root int) (stopped bool) {
	for _, pid := range family(root) {
		dirs, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid))
		if slices.ContainsFunc(dirs, runs) {
			_ = syscall.Kill(pid, syscall.SIGSTOP)
			return false
		}
	}
	return true
}

func runs(thread string) bool {
	state, _ := readStat(thread)
	return state != "" && state != "T" && state != "Z"
}

// processorTime returns for how long the living threads of a family have run.
func processorTime(root int) (total time.Duration, err error) {
	for _, dir := range threads(root) {
		var ran time.Duration
		if text, err := os.ReadFile(dir + "/schedstat"); err == nil {
			_, _ = fmt.Sscan(string(text), &ran)
		}
		total += ran
	}
	if total == 0 {
		return 0, fmt.Errorf("/proc/%d/schedstat shows no processor time", root)
	}
	return total, nil
}
