//go:build !linux && (!freebsd || 386 || arm)

package guard

import "syscall"

// Limits tells users what supervision cannot do on this system.
const Limits = "Processes of another user (sudo) cannot be stopped. On this system supervision is untested and covers only the process group of COMMAND, all of which gets each signal; in a pipeline or script on a terminal, only COMMAND itself."

const hasSubreaper = false

func becomeSubreaper() bool { return false }

func endWithParent(*syscall.SysProcAttr) {}

func descendants() []process { return nil }
