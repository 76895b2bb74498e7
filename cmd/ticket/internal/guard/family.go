package guard

import (
	"slices"
	"syscall"
)

type process struct {
	pid, parent, group int
	running            bool   // known not to be suspended
	dead               bool   // known to wait only for its parent to collect it
	ignored            uint64 // bit n-1 is set if it is known to ignore signal n
}

// family is the command and its descendants.
type family struct {
	command     int // 0 once it has been collected
	group       int // the command's process group
	ticketGroup int // contains unrelated processes, so it is never signalled as a whole
	subreaper   bool
}

// members falls back on the command's group where descendants cannot be listed.
func (f family) members() []process {
	if list := descendants(); len(list) > 0 {
		return list
	}
	return []process{{pid: f.command, group: f.group}}
}

// recipients returns arguments for kill(2). It prefers whole groups, which a
// process cannot escape by forking. stop is the signal that unaware refers to.
func (f family) recipients(members []process, to target, stop syscall.Signal) (ids []int) {
	for _, p := range members {
		inside := p.group == f.group || p.pid == f.command // a shell may move to another group
		if !to.includes(p, inside, stop) {
			continue
		}
		partOfGroup := inside && (to == unaware || to == unsuspended)
		if !partOfGroup && p.group != f.ticketGroup && p.group > 1 {
			ids = append(ids, -p.group)
		} else if p.pid > 0 {
			ids = append(ids, p.pid)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

func (t target) includes(p process, inside bool, stop syscall.Signal) bool {
	switch t {
	case insideGroup:
		return inside
	case outsideGroup:
		return !inside
	case unaware:
		return !inside || p.ignored&(1<<(stop-1)) != 0
	case unsuspended:
		return !inside || p.running
	}
	return true
}

// hasStrays reports whether the group has members that wait(2) cannot see.
func (f family) hasStrays() bool {
	return !f.subreaper && f.group != f.ticketGroup && syscall.Kill(-f.group, 0) == nil
}
