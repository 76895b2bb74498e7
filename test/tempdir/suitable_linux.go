package tempdir

import "golang.org/x/sys/unix"

const neededBytes = 4 << 30

// isSuitable reports whether tests have room in dir, and may write and run programs there.
func isSuitable(dir string) bool {
	var fs unix.Statfs_t
	if unix.Access(dir, unix.W_OK) != nil || unix.Statfs(dir, &fs) != nil {
		return false
	}
	return fs.Flags&unix.ST_NOEXEC == 0 && fs.Bavail*uint64(fs.Bsize) >= neededBytes
}
