package credentials

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
)

// Reloadable is a value that is rebuilt when its files change. Get and Stale are safe
// for concurrent use. Get on nil returns the zero value.
type Reloadable[T any] struct {
	flags []string // that the files come from
	files []file
	parse parser[T]

	value atomic.Pointer[T]
	loads atomic.Uint64
	stale atomic.Bool

	// reloading lets one Watcher reload at a time. A machine that joins a cluster starts a new
	// Watcher without waiting for the old one, which may be reading from a disk that hangs.
	reloading sync.Mutex
	active    state // the source of the value
	last      state // at the last poll
	rejected  state // the last invalid contents

	// The warnings have a mutex of their own, so that such a disk does not delay the server's start.
	warningsMu sync.Mutex
	warnings   []string // about the active value
}

// parser builds a value from the contents of its files.
type parser[T any] func(texts [][]byte, warn func(string)) (T, error)

// state identifies the files' contents.
type state struct {
	sum     [sha256.Size]byte
	problem string // they could not be read
}

// newReloadable loads the initial value.
func newReloadable[T any](flags []string, files []file, parse parser[T]) (*Reloadable[T], error) {
	r := &Reloadable[T]{flags: flags, files: files, parse: parse}
	texts, found, err := r.read()
	if err == nil {
		err = r.use(texts, found)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", r.name(), err)
	}
	return r, nil
}

// Get returns the current value, which must not be modified.
func (r *Reloadable[T]) Get() (v T) {
	if r == nil {
		return v
	}
	return *r.value.Load()
}

// loadCount rises after each change of the value.
func (r *Reloadable[T]) loadCount() uint64 {
	if r == nil {
		return 0
	}
	return r.loads.Load()
}

// Stale reports whether the files are invalid, so that an older value is still in use.
func (r *Reloadable[T]) Stale() bool { return r.stale.Load() }

func (r *Reloadable[T]) name() string { return strings.Join(r.flags, ", ") }

func (r *Reloadable[T]) read() (texts [][]byte, found state, err error) {
	h := sha256.New()
	for _, f := range r.files {
		text, err := f.read()
		if err != nil {
			return nil, state{problem: err.Error()}, err
		}
		h.Write(binary.BigEndian.AppendUint64(nil, uint64(len(text))))
		h.Write(text)
		texts = append(texts, text)
	}
	h.Sum(found.sum[:0])
	return texts, found, nil
}

func (r *Reloadable[T]) use(texts [][]byte, found state) error {
	var warnings []string
	v, err := r.parse(texts, func(w string) { warnings = append(warnings, w) })
	if err != nil {
		return err
	}
	r.value.Store(&v)
	r.loads.Add(1)
	r.warningsMu.Lock()
	r.warnings = warnings
	r.warningsMu.Unlock()
	r.active, r.last, r.rejected = found, found, state{}
	return nil
}

// reload loads changed files once two polls agree on them, or at once if forced. It
// reports whether there is a new value.
func (r *Reloadable[T]) reload(forced bool, log *slog.Logger) bool {
	r.reloading.Lock()
	defer r.reloading.Unlock()
	texts, found, err := r.read()
	settled := found == r.last
	r.last = found
	switch {
	case found == r.active:
		if r.stale.CompareAndSwap(true, false) {
			log.Info(r.name() + ": files match the active credentials again")
		}
		r.rejected = state{}
		return false
	case !forced && (!settled || found == r.rejected):
		return false
	}
	if err == nil {
		err = r.use(texts, found)
	}
	if err != nil {
		r.rejected = found
		r.stale.Store(true)
		log.Error(r.name()+": reload failed; keeping the previous credentials", "error", err)
		return false
	}
	r.stale.Store(false)
	r.logWarnings(log)
	log.Info(r.name() + ": reloaded")
	return true
}

func (r *Reloadable[T]) logWarnings(log *slog.Logger) {
	r.warningsMu.Lock()
	defer r.warningsMu.Unlock()
	for _, w := range r.warnings {
		log.Warn(r.name() + ": " + w)
	}
}
