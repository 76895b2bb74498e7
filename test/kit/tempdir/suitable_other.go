//go:build !linux

package tempdir

func isSuitable(string) bool { return false }
