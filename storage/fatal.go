package storage

import (
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
)

// fatal passes the first failure to a hook that ends the process. If the hook returns,
// as for a lost store, each goroutine that hits a failure blocks forever.
type fatal struct {
	hook func(error)
	// rootCause, if set, may replace the failure with what has led to it.
	rootCause func(error) error
	once      sync.Once
	err       atomic.Pointer[error]
}

// raise never returns.
func (f *fatal) raise(err error) {
	f.once.Do(func() {
		if f.rootCause != nil {
			err = f.rootCause(err)
		}
		f.err.Store(&err)
		f.hook(err)
	})
	select {}
}

// failure returns the first failure, or nil.
func (f *fatal) failure() error {
	if err := f.err.Load(); err != nil {
		return *err
	}
	return nil
}

// untilFatal returns the result of f, or the fatal error that has blocked it for ever. It is for work
// on a store that no server uses yet, whose caller can still report the failure and clean up.
func untilFatal(opt Options, f func(Options) error) error {
	result := make(chan error, 1)
	opt.OnFatal = func(err error) {
		select {
		case result <- err:
		default: // the first result counts
		}
	}
	go func() { opt.OnFatal(f(opt)) }()
	return <-result
}

// engineLogger forwards the engine's messages to the server's log.
type engineLogger struct {
	log   *slog.Logger
	dir   string
	fatal *fatal
}

func (l engineLogger) Infof(format string, args ...any) {
	l.log.Debug("engine: " + fmt.Sprintf(format, args...))
}

func (l engineLogger) Errorf(format string, args ...any) {
	l.log.Error("engine: " + fmt.Sprintf(format, args...))
}

// Fatalf does not return: the engine counts on it.
func (l engineLogger) Fatalf(format string, args ...any) {
	l.fatal.raise(&Error{File: l.dir, What: fmt.Sprintf(format, args...), Advice: "check the disk, then restart"})
}

// listener turns the engine's events into log lines and failures.
func listener(log *slog.Logger, dir string, f *fatal) *pebble.EventListener {
	return &pebble.EventListener{
		BackgroundError: func(err error) {
			f.raise(ioError(dir, "background write failed", err))
		},
		DataCorruption: func(info pebble.DataCorruptionInfo) {
			f.raise(&Error{File: info.Path, What: "corrupt", Kind: ErrDamaged, Err: info.Details, Advice: restoreAdvice})
		},
		DiskSlow: func(info pebble.DiskSlowInfo) {
			log.Warn("disk is slow", "file", info.Path, "operation", info.OpType.String(), "for", info.Duration)
		},
		LowDiskSpace: func(info pebble.LowDiskSpaceInfo) {
			log.Warn("disk is filling up", "dir", dir, "free_bytes", info.AvailBytes, "total_bytes", info.TotalBytes)
		},
		WriteStallBegin: func(info pebble.WriteStallBeginInfo) {
			log.Warn("writes stalled, waiting for the disk", "dir", dir, "why", info.Reason)
		},
	}
}

// quietListener is for read-only opens, whose errors are returned to the caller.
func quietListener() *pebble.EventListener {
	return &pebble.EventListener{
		BackgroundError: func(error) {},
		DataCorruption:  func(pebble.DataCorruptionInfo) {},
	}
}
