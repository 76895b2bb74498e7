package guard

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// Limits tells users what supervision cannot do on this system.
const Limits = "Processes of another user (sudo) cannot be stopped."

const hasSubreaper = true

func becomeSubreaper() bool { return unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) == nil }

func endWithParent(attr *syscall.SysProcAttr) { attr.Pdeathsig = syscall.SIGTERM }

// processIDs returns nil if /proc is missing or belongs to another PID namespace.
func processIDs() (ids []int) {
	if self, _ := os.Readlink("/proc/self"); self != strconv.Itoa(os.Getpid()) {
		return nil
	}
	dir, err := os.Open("/proc")
	if err != nil {
		return nil
	}
	defer dir.Close()
	// The kernel's order usually has parents first, so one that exits hides no child.
	names, _ := dir.Readdirnames(0)
	for _, name := range names {
		if pid, err := strconv.Atoi(name); err == nil {
			ids = append(ids, pid)
		}
	}
	return ids
}

func groupHasOthers() bool {
	self, ours := os.Getpid(), syscall.Getpgrp()
	return slices.ContainsFunc(processIDs(), func(pid int) bool {
		group, err := syscall.Getpgid(pid)
		return err == nil && group == ours && pid != self
	})
}

func descendants() []process {
	children := map[int][]process{}
	for _, pid := range processIDs() {
		stat, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
		if p, ok := parseStat(pid, string(stat)); ok && pid != os.Getpid() {
			children[p.parent] = append(children[p.parent], p)
		}
	}
	found := children[os.Getpid()]
	for i := 0; i < len(found); i++ {
		if own := children[found[i].pid]; len(own) > 0 {
			// The name in stat is that of the script, and reading cmdline blocks if the process hangs in a driver.
			program, _ := os.Readlink("/proc/" + strconv.Itoa(found[i].pid) + "/exe")
			found[i].shell = isShell(program)
			found = append(found, own...)
		}
	}
	return found
}

// isShell also knows paths such as /bin/zsh-5.9, /bin/ksh93 and that of a file which an upgrade has replaced.
func isShell(program string) bool {
	name, _, _ := strings.Cut(filepath.Base(strings.TrimSuffix(program, " (deleted)")), ".")
	switch strings.TrimRight(strings.TrimSuffix(name, "-static"), "-0123456789") {
	case "sh", "ash", "bash", "dash", "busybox", "ksh", "lksh", "mksh", "oksh", "posh", "yash", "zsh", "fish", "csh", "bsd-csh", "tcsh":
		return true
	case "make", "gmake": // it passes on only SIGTERM, and only to a recipe's shell, whose trap would wait for the running step
		return true
	}
	return false
}

// parseStat counts fields from the end of the name, which may contain anything.
func parseStat(pid int, stat string) (p process, ok bool) {
	const state, parent, group, session, threads, ignored = 0, 1, 2, 3, 17, 30
	fields := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:])
	if len(fields) <= ignored {
		return p, false
	}
	p.pid, p.running = pid, fields[state] != "T"
	// The state is that of the first thread, and another may hang in a driver.
	p.dead = fields[state] == "Z" && fields[threads] == "1"
	p.parent, _ = strconv.Atoi(fields[parent])
	p.group, _ = strconv.Atoi(fields[group])
	p.session, _ = strconv.Atoi(fields[session])
	p.ignored, _ = strconv.ParseUint(fields[ignored], 10, 64)
	return p, true
}
