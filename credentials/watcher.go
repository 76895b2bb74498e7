package credentials

import (
	"log/slog"
	"os"
	"time"
)

// Watcher keeps values current, and tells the log what an operator has to know of
// them.
type Watcher struct {
	log    *slog.Logger
	values []*watched
}

type watched struct {
	kept interface {
		look(asked bool, log *slog.Logger) (changed bool)
		name() string
	}
	// certificate is nil for a value that is none.
	certificate func() *Certificate
	// told is when its end was spoken of, and toldOver whether as past.
	told     time.Time
	toldOver bool
}

// NewWatcher returns one that watches nothing yet.
func NewWatcher(log *slog.Logger) *Watcher { return &Watcher{log: log} }

// Secrets makes it watch k; nil is nothing to watch.
func (w *Watcher) Secrets(k *Kept[[][]byte]) {
	if k != nil {
		w.values = append(w.values, &watched{kept: k})
	}
}

// Certificate makes it watch k, and the time at which the certificate ends; nil is
// nothing to watch.
func (w *Watcher) Certificate(k *Kept[*Certificate]) {
	if k != nil {
		w.values = append(w.values, &watched{kept: k, certificate: k.Get})
		w.tellHost(k.Get())
	}
}

// Run looks at the files until stop is closed, and at once whenever it is asked.
// Nobody adds to w any more.
func (w *Watcher) Run(stop <-chan struct{}, asked <-chan os.Signal) {
	tick := time.NewTicker(lookInterval)
	defer tick.Stop()
	w.tellEnds()
	for {
		select {
		case <-stop:
			return
		case <-tick.C:
			w.look(false)
		case <-asked:
			if !w.look(true) {
				w.log.Info("reload requested: no credentials changed")
			}
		}
	}
}

func (w *Watcher) look(asked bool) (changed bool) {
	for _, v := range w.values {
		if !v.kept.look(asked, w.log) {
			continue
		}
		changed = true
		v.told = time.Time{}
		if v.certificate != nil {
			w.tellHost(v.certificate())
		}
	}
	w.tellEnds()
	return changed
}

// tellHost says so if redirects send clients to a name that the certificate does
// not have. It may all the same be what some of them want.
func (w *Watcher) tellHost(c *Certificate) {
	if err := c.notFor(); err != nil {
		w.log.Warn("the certificate does not match the address that clients are redirected to", "error", err)
	}
}

// tellEnds speaks of certificates whose end is near, now and then.
func (w *Watcher) tellEnds() {
	now := time.Now()
	for _, v := range w.values {
		if v.certificate == nil {
			continue
		}
		end := v.certificate().Leaf.NotAfter
		over := now.After(end)
		switch {
		case end.Sub(now) > expiryWarning:
			v.told = time.Time{}
			continue
		case now.Sub(v.told) < expiryTelling && over == v.toldOver:
			continue
		case over:
			w.log.Error(v.kept.name()+": certificate expired; replace the file (no restart needed)", "at", day(end))
		default:
			w.log.Warn(v.kept.name()+": certificate expires soon; replace the file (no restart needed)", "at", day(end))
		}
		v.told, v.toldOver = now, over
	}
}
