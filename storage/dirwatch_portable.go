//go:build !linux || portable

package storage

// dirWatch always suspects a change where there is no inotify. Each write then looks its log
// file up, which is slower but as safe.
type dirWatch struct{}

func (*dirWatch) start(string)         {}
func (*dirWatch) mayHaveChanged() bool { return true }
func (*dirWatch) stop()                {}
