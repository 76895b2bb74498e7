//go:build !386 && !arm

package guard

import (
	"os"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Limits tells users what supervision cannot do on this system.
const Limits = "Processes of another user (sudo) cannot be stopped. On FreeBSD supervision is untested, signals go to the whole process group of COMMAND, real-time signals are not forwarded, and time during which the machine sleeps may not be counted."

const hasSubreaper = true

// From sys/procctl.h.
const (
	procReapAcquire = 2
	procReapGetPIDs = 5
	pidInfoValid    = 1
)

type pidInfo struct {
	pid, _ int32
	flags  uint32
	_      [15]uint32
}

type reaperPIDs struct {
	count uint32
	_     [15]uint32
	pids  *pidInfo
}

func procctl(command uintptr, data unsafe.Pointer) bool {
	const byPID = 0
	_, _, errno := syscall.Syscall6(syscall.SYS_PROCCTL, byPID, uintptr(os.Getpid()), command, uintptr(data), 0, 0)
	return errno == 0
}

// isSubreaper matters to descendants: otherwise the kernel lists those of init.
var isSubreaper bool

func becomeSubreaper() bool {
	isSubreaper = procctl(procReapAcquire, nil)
	return isSubreaper
}

func endWithParent(attr *syscall.SysProcAttr) { attr.Pdeathsig = syscall.SIGTERM }

// descendants may return only some; SIGKILL is repeated until none is left.
func descendants() (found []process) {
	infos := make([]pidInfo, 4096)
	if !isSubreaper || !procctl(procReapGetPIDs, unsafe.Pointer(&reaperPIDs{count: uint32(len(infos)), pids: &infos[0]})) {
		return nil
	}
	for _, info := range infos {
		if info.flags&pidInfoValid == 0 {
			break
		}
		if group, err := syscall.Getpgid(int(info.pid)); err == nil {
			session, _ := unix.Getsid(int(info.pid))
			found = append(found, process{pid: int(info.pid), group: group, session: session})
		}
	}
	return found
}
