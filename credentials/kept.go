package credentials

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
)

// Kept is a value that is made of files, and made anew when they change. Any
// goroutine may ask for it. Nil keeps the zero value.
type Kept[T any] struct {
	flags []string // that the files come from
	files []file
	make  func(texts [][]byte) (T, error)

	value    atomic.Pointer[T]
	outdated atomic.Bool

	// The rest belongs to the Watcher.

	used  state // that the value was made of
	last  state // as of the last look
	tried state // that no value could be made of
}

// state is what was found in the files.
type state struct {
	sum     [sha256.Size]byte
	problem string // they could not be read
}

// keep makes the value for the first time.
func keep[T any](flags []string, files []file, make func(texts [][]byte) (T, error)) (*Kept[T], error) {
	k := &Kept[T]{flags: flags, files: files, make: make}
	texts, found, err := k.read()
	if err == nil {
		err = k.use(texts, found)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", k.name(), err)
	}
	return k, nil
}

// Get returns the value as it is now. What it holds must not be changed.
func (k *Kept[T]) Get() (v T) {
	if k == nil {
		return v
	}
	return *k.value.Load()
}

// Outdated reports whether the files hold something that can't be used, so that
// the value is still that of before.
func (k *Kept[T]) Outdated() bool { return k.outdated.Load() }

func (k *Kept[T]) name() string { return strings.Join(k.flags, ", ") }

func (k *Kept[T]) read() (texts [][]byte, found state, err error) {
	h := sha256.New()
	for _, f := range k.files {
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

func (k *Kept[T]) use(texts [][]byte, found state) error {
	v, err := k.make(texts)
	if err != nil {
		return err
	}
	k.value.Store(&v)
	k.used, k.last, k.tried = found, found, state{}
	return nil
}

// look takes what is in the files now if it is new, and the same as at the look
// before, or if somebody asks for it. It reports whether there is a new value.
func (k *Kept[T]) look(asked bool, log *slog.Logger) bool {
	texts, found, err := k.read()
	settled := found == k.last
	k.last = found
	switch {
	case found == k.used:
		if k.outdated.CompareAndSwap(true, false) {
			log.Info(k.name() + ": files match the active credentials again")
		}
		k.tried = state{}
		return false
	case !asked && (!settled || found == k.tried):
		return false
	}
	if err == nil {
		err = k.use(texts, found)
	}
	if err != nil {
		k.tried = found
		k.outdated.Store(true)
		log.Error(k.name()+": reload failed; keeping the previous credentials", "error", err)
		return false
	}
	k.outdated.Store(false)
	log.Info(k.name() + ": reloaded")
	return true
}
