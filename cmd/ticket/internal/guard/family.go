package guard

import (
	"slices"
	"syscall"
)

type process struct {
	pid, group, session int
	parent              int    // 0 if it is not known
	running             bool   // known not to be suspended
	dead                bool   // known to wait only for its parent to collect it
	shell               bool   // known to be a shell that has children
	ignored             uint64 // bit n-1 is set if it is known to ignore signal n
}

// family is the command and its descendants.
type family struct {
	guard       int // the parent of the command, and of each orphan
	command     int // 0 once it has been collected
	group       int // the command's process group
	ticketGroup int // contains unrelated processes, so it is never signalled as a whole
	subreaper   bool

	sessions       []int // the one that the command was started in, and the one that it may found
	withoutDaemons bool  // only the processes in those sessions count

	hadSIGTERM map[int]bool // by process id
}

// members has parents before their children. Where descendants cannot be listed, one member stands for them all.
func (f family) members() []process {
	switch list := descendants(); {
	case len(list) > 0:
		return slices.DeleteFunc(list, f.disregards)
	case f.group == f.ticketGroup:
		return []process{{pid: f.command, group: f.group}}
	}
	return []process{{pid: -f.group, group: f.group}}
}

func (f family) disregards(p process) bool {
	// A daemon may never collect its dead child. The guard's own counts, because it may have forked during the listing.
	return f.withoutDaemons && (!slices.Contains(f.sessions, p.session) || p.dead && p.parent != f.guard)
}

// isInside reports whether p is in the command's group. A shell may move to another group, and still counts.
func (f family) isInside(p process) bool { return p.group == f.group || p.pid == f.command }

// choose returns the members that a is for. stop is the latest stop signal.
func (f family) choose(members []process, a action, stop syscall.Signal) []process {
	where := func(list []process, wanted func(process) bool) []process {
		return slices.DeleteFunc(slices.Clone(list), func(p process) bool { return !wanted(p) })
	}
	anyone := func(process) bool { return true }
	switch a.to {
	case insideGroup:
		return where(members, f.isInside)
	case inCharge:
		return f.inCharge(members, anyone)
	case inChargeOutside:
		return where(f.inCharge(members, anyone), func(p process) bool { return !f.isInside(p) })
	case unaware:
		return f.inCharge(members, func(p process) bool {
			interrupted := goesToGroup(stop) && f.isInside(p) && p.ignored&(1<<(stop-1)) == 0
			return !interrupted && !f.hadSIGTERM[p.pid]
		})
	case unsuspended:
		return where(members, func(p process) bool { return !f.isInside(p) || p.running })
	}
	return where(members, func(p process) bool { return a.signal != syscall.SIGTERM || !f.hadSIGTERM[p.pid] })
}

// inCharge returns the command, or after its exit the orphans, and the children of each shell among them. A program
// decides about its own children, as a job runner lets them finish, but a shell passes nothing on.
// A process that is not wanted also shields its children.
func (f family) inCharge(members []process, wanted func(process) bool) (found []process) {
	shells := map[int]bool{}
	for _, p := range members {
		isFirst := p.pid == f.command || p.parent == 0 && f.isInside(p)
		isLeft := f.command == 0 && (p.parent == f.guard || p.parent == 0)
		if (isFirst || isLeft || shells[p.parent]) && wanted(p) {
			found = append(found, p)
			shells[p.pid] = p.shell
		}
	}
	return found
}

// recipients returns arguments for kill(2). It prefers whole groups, which a process cannot escape by forking.
// Parents stay first, so that a shell does not take the death of its child for the end of a step.
func (f family) recipients(members, chosen []process) (ids []int) {
	spared := map[int]int{} // by group
	for _, p := range members {
		spared[p.group]++
	}
	for _, p := range chosen {
		spared[p.group]--
	}
	for _, p := range chosen {
		if spared[p.group] == 0 && p.group != f.ticketGroup && p.group > 1 {
			if !slices.Contains(ids, -p.group) {
				ids = append(ids, -p.group)
			}
		} else if p.pid > 0 {
			ids = append(ids, p.pid)
		}
	}
	return ids
}

func (f family) groupExists() bool {
	return f.group != f.ticketGroup && syscall.Kill(-f.group, 0) == nil
}

// hasStrays reports whether the group has members that wait(2) cannot see.
func (f family) hasStrays() bool { return !f.subreaper && f.groupExists() }

// hasMembers is for a family withoutDaemons, of which wait(2) cannot tell that.
func (f family) hasMembers() bool {
	if list := descendants(); len(list) > 0 {
		return len(slices.DeleteFunc(list, f.disregards)) > 0
	}
	return f.groupExists()
}
