// Package tempdir keeps the temporary files of tests in memory. Tests that run side by side can delay a sync on a
// shared disk by seconds, and with it elections and shutdowns.
package tempdir

import "os"

const memoryDir = "/dev/shm"

// PreferMemory points TMPDIR at a file system in memory, for this process and its children. It does nothing if TMPDIR
// is set already, or if there is no suitable file system.
func PreferMemory() {
	if os.Getenv("TMPDIR") == "" && isSuitable(memoryDir) {
		_ = os.Setenv("TMPDIR", memoryDir) // it fails only for an invalid name
	}
}
