package tempdir

import "syscall"

const (
	neededBytes = 4 << 30
	mayWrite    = 2 // W_OK, which syscall lacks
)

// isSuitable reports whether tests have room in dir, and may write and run programs there.
func isSuitable(dir string) bool {
	var fs syscall.Statfs_t
	if syscall.Access(dir, mayWrite) != nil || syscall.Statfs(dir, &fs) != nil {
		return false
	}
	return fs.Flags&syscall.MS_NOEXEC == 0 && fs.Bavail*uint64(fs.Bsize) >= neededBytes
}
