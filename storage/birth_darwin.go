package storage

import "golang.org/x/sys/unix"

// birthTime returns when a file was made, in Unix nanoseconds, or 0 if the file system does not say.
func birthTime(path string) int64 {
	var stat unix.Stat_t
	if unix.Stat(path, &stat) != nil {
		return 0
	}
	return stat.Btim.Nano()
}
