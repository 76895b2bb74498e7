package client

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"ticketing/proto"
)

// AcquireOption configures an acquire.
type AcquireOption func(*acquireOptions)

type acquireOptions struct {
	request
	once     bool          // try once; request.timeout is 0 until WithWait sets it
	atLeast  time.Duration // see WithAtLeast
	releases bool          // the call releases the lock by itself, as Do does
	// outwaitsBusy makes ErrBusy a reason to try again, for as long as the wait lasts.
	outwaitsBusy bool
	err          error
}

func (a *acquireOptions) reject(format string, args ...any) {
	a.err = errors.Join(a.err, invalid(format, args...))
}

// WithWait sets how long Acquire waits for the lock. d must be positive, and is
// rounded up to a millisecond. By default Acquire waits until its context is done.
func WithWait(d time.Duration) AcquireOption {
	return func(a *acquireOptions) {
		if d <= 0 {
			a.reject("wait %v is not positive; use TryOnce to try once", d)
			return
		}
		a.timeout = roundUp(min(d, forever), time.Millisecond)
	}
}

// TryOnce makes a call fail with ErrTimeout at once if the key is held, like TryAcquire.
// It cannot be combined with WithWait.
func TryOnce() AcquireOption {
	return func(a *acquireOptions) { a.once = true }
}

// WithAtLeast makes Do, DoSet and Elect keep the key until d after the grant arrived, even if the
// work returns or fails sooner. They do not wait for that: see Lock.ReleaseAfter. Use it for a
// short scheduled job, which must not run again on a host whose clock is a little behind.
//
// If the program dies during the work, or the release reaches no server, the key is free after
// one lease. So choose a lease that is no shorter than d. The second case is logged as a warning.
// With a server before release 1.2.0, the call fails with ErrUnsupported before it acquires.
func WithAtLeast(d time.Duration) AcquireOption {
	return func(a *acquireOptions) {
		switch a.atLeast = d; {
		case !a.releases:
			a.reject("WithAtLeast is for Do, DoSet and Elect; after Acquire, call Lock.ReleaseAfter")
		case d < 0 || d > MaxLease:
			a.reject("at least %v is not from 0 to %v", d, MaxLease)
		}
	}
}

// apply completes a, which so far says only what kind of call it is for.
func (a *acquireOptions) apply(keys []string, options []AcquireOption) error {
	a.op, a.lease, a.limit = proto.OpAcquire, DefaultLease, 1
	a.keys, a.err = sortedKeys(keys...)
	if len(options) > 0 {
		changed := *a // what an option gets is on the heap, which a call without options is spared
		for _, option := range options {
			option(&changed)
		}
		*a = changed
	}
	switch {
	case a.once && a.timeout != 0:
		a.reject("TryAcquire and TryOnce do not wait")
	case !a.once && a.timeout == 0:
		a.timeout = forever
	}
	a.releasesLater = a.atLeast > 0
	return a.err
}

// WithLease sets the time after which the lock expires unless it is renewed, from
// MinLease to MaxLease, rounded up to a millisecond. The server counts it from the
// grant. The default is DefaultLease.
func WithLease(d time.Duration) AcquireOption {
	return func(a *acquireOptions) {
		a.lease = roundUp(d, time.Millisecond)
		a.err = errors.Join(a.err, checkLease(d))
	}
}

// WithLimit makes the key a semaphore: at most n may hold it at once, including
// the caller. n is from 1 (the default) to 65535. If holders have different limits,
// the lowest applies. Lock.Place tells the holders apart.
func WithLimit(n int) AcquireOption {
	return func(a *acquireOptions) {
		if n < 1 || n > proto.HoldersMax {
			a.reject("limit %d is not from 1 to %d", n, proto.HoldersMax)
		}
		a.limit = uint16(n)
	}
}

// Shared asks for a read lock, which up to 65535 callers can hold together. An
// acquire without Shared or WithLimit is the matching write lock. Readers that
// arrive after a waiting writer queue behind it.
func Shared() AcquireOption {
	return func(a *acquireOptions) { a.limit = 0 }
}

// WithNote says who is asking and why. Lists of holders and waiters show the note.
// It is cut to 120 bytes, and control characters become spaces. A server that does
// not support notes does not get it.
func WithNote(note string) AcquireOption {
	return func(a *acquireOptions) { a.note = proto.CleanNote(note) }
}

// sortedKeys validates keys and returns a sorted copy.
func sortedKeys(keys ...string) ([]string, error) {
	if len(keys) < 1 || len(keys) > SetKeysMax {
		return nil, invalid("got %d keys, a key set must have 1 to %d", len(keys), SetKeysMax)
	}
	sorted := make([]string, len(keys)) // faster than slices.Clone
	copy(sorted, keys)
	slices.Sort(sorted)
	for i, key := range sorted {
		if !proto.ValidKey([]byte(key)) {
			return nil, invalid("key %q must be 1 to %d bytes of UTF-8 without spaces or line breaks", key, proto.KeyMaxBytes)
		}
		if i > 0 && sorted[i-1] == key {
			return nil, invalid("duplicate key %q", key)
		}
	}
	return sorted, nil
}

func checkLease(d time.Duration) error {
	if d < MinLease || d > MaxLease {
		return invalid("lease %v is not from %v to %v", d, MinLease, MaxLease)
	}
	return nil
}

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrArgument, fmt.Sprintf(format, args...))
}

func roundUp(d, unit time.Duration) time.Duration { return (d + unit - 1).Truncate(unit) }
