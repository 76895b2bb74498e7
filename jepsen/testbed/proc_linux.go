package testbed

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// proc returns the files below /proc of node n's process that match pattern.
func (g *Cluster) proc(n int, pattern string) []string {
	if !g.Running(n) {
		return nil
	}
	return procFiles(g.PID(n), pattern)
}

func procFiles(pid int, pattern string) []string {
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/%s", pid, pattern))
	return files
}

// threadStates has one letter for each thread of node n, as ps shows it.
func (g *Cluster) threadStates(n int) (states string) {
	for _, file := range g.proc(n, "task/*/stat") {
		stat, _ := os.ReadFile(file)
		if i := bytes.LastIndex(stat, []byte(") ")); i >= 0 {
			states += string(stat[i+2])
		}
	}
	return states
}

// Suspended reports whether a signal has stopped every thread of node n.
func (g *Cluster) Suspended(n int) bool {
	states := g.threadStates(n)
	return states != "" && strings.Trim(states, "T") == ""
}

// WaitsForDisk reports whether a thread of node n is blocked in I/O.
func (g *Cluster) WaitsForDisk(n int) bool { return strings.Contains(g.threadStates(n), "D") }

// openFiles maps the names of a process's open files to their descriptors.
func openFiles(pid int) map[string]string {
	files := map[string]string{}
	for _, link := range procFiles(pid, "fd/*") {
		if name, err := os.Readlink(link); err == nil {
			files[name] = filepath.Base(link)
		}
	}
	return files
}

// offset is the file position of one of node n's descriptors.
func (g *Cluster) offset(n int, fd string) (offset int64, err error) {
	info, err := os.ReadFile(fmt.Sprintf("/proc/%d/fdinfo/%s", g.PID(n), fd))
	if err == nil {
		_, err = fmt.Sscanf(string(info), "pos: %d", &offset)
	}
	return offset, err
}
