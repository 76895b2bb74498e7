package loop

import (
	"fmt"
	"log/slog"
)

// gnetLog hands gnet's log lines to ours.
type gnetLog struct{ log *slog.Logger }

func (l gnetLog) Debugf(format string, args ...any) { l.log.Debug(fmt.Sprintf(format, args...)) }
func (l gnetLog) Infof(format string, args ...any)  { l.log.Debug(fmt.Sprintf(format, args...)) }
func (l gnetLog) Warnf(format string, args ...any)  { l.log.Warn(fmt.Sprintf(format, args...)) }
func (l gnetLog) Errorf(format string, args ...any) { l.log.Error(fmt.Sprintf(format, args...)) }

// Fatalf is not called on Linux.
func (l gnetLog) Fatalf(format string, args ...any) {
	panic("BUG: gnet: " + fmt.Sprintf(format, args...))
}
