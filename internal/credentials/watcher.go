package credentials

import (
	"log/slog"
	"os"
	"time"
)

// Watcher reloads values and logs their problems.
type Watcher struct {
	log    *slog.Logger
	values []*watched
}

type watched struct {
	value interface {
		reload(forced bool, log *slog.Logger) (changed bool)
		name() string
	}
	// certificate is nil for other kinds of value.
	certificate func() *Certificate
	// warnedAt is when the last expiry warning was logged.
	warnedAt      time.Time
	warnedExpired bool
}

// NewWatcher returns an empty Watcher.
func NewWatcher(log *slog.Logger) *Watcher { return &Watcher{log: log} }

// Secrets watches r, unless it is nil.
func (w *Watcher) Secrets(r *Reloadable[[][]byte]) {
	if r != nil {
		w.values = append(w.values, &watched{value: r})
		r.logWarnings(w.log)
	}
}

// Rights watches r.
func (w *Watcher) Rights(r *Reloadable[*Rights]) {
	w.values = append(w.values, &watched{value: r})
	r.logWarnings(w.log)
}

// Certificate watches r and its expiry, unless it is nil.
func (w *Watcher) Certificate(r *Reloadable[*Certificate]) {
	if r != nil {
		w.values = append(w.values, &watched{value: r, certificate: r.Get})
		r.logWarnings(w.log)
	}
}

// Run polls the files until stop is closed, and reloads them at once on a signal. Add
// all values before calling it.
func (w *Watcher) Run(stop <-chan struct{}, forced <-chan os.Signal) {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	w.warnOfExpiry()
	for {
		select {
		case <-stop:
			return
		case <-tick.C:
			w.reload(false)
		case <-forced:
			if !w.reload(true) {
				w.log.Info("reload requested: no credentials changed")
			}
		}
	}
}

func (w *Watcher) reload(forced bool) (changed bool) {
	for _, v := range w.values {
		if !v.value.reload(forced, w.log) {
			continue
		}
		changed = true
		v.warnedAt = time.Time{}
	}
	w.warnOfExpiry()
	return changed
}

// warnOfExpiry periodically logs certificates that have expired or soon will.
func (w *Watcher) warnOfExpiry() {
	now := time.Now()
	for _, v := range w.values {
		if v.certificate == nil {
			continue
		}
		end := v.certificate().Leaf.NotAfter
		expired := now.After(end)
		switch {
		case end.Sub(now) > ExpiryWarning:
			v.warnedAt = time.Time{}
			continue
		case now.Sub(v.warnedAt) < expiryWarningInterval && expired == v.warnedExpired:
			continue
		case expired:
			w.log.Error(v.value.name()+": certificate expired; replace the file (no restart needed)", "at", day(end))
		default:
			w.log.Warn(v.value.name()+": certificate expires soon; replace the file (no restart needed)", "at", day(end))
		}
		v.warnedAt, v.warnedExpired = now, expired
	}
}
