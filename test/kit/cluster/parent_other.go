//go:build !linux

package cluster

import "os/exec"

func killWithParent(*exec.Cmd) {}
