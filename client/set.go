package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ticketing/proto"
	"ticketing/proto/wire3"
)

// SetKeysMax is the maximum number of keys in a Set.
const SetKeysMax = wire3.SetMaxKeys

// Set is a lock on several keys, granted atomically with one token and one lease.
// It gives the same guarantees as a Lock, but cannot be renewed.
type Set struct {
	tenure
	client *Client // on wire 3
	keys   []string
}

// Keys returns the locked keys, sorted bytewise.
func (s *Set) Keys() []string { return slices.Clone(s.keys) }

// Hold calls work and returns its result. The context passed to work is cancelled
// when the set is lost (with the cause ErrLost) or ctx is done. Hold does not
// release the set.
func (s *Set) Hold(ctx context.Context, work func(context.Context) error) error {
	return hold(ctx, work, s.awaitEnd)
}

// Release releases all keys. Lost is closed before the request is sent, whatever
// its outcome. The errors are those of Client.ReleaseSet.
func (s *Set) Release(ctx context.Context) error {
	s.finish()
	return s.client.release(ctx, releaseOfSet(s.keys, s.token))
}

func releaseOfSet(keys []string, token uint64) request {
	return request{Request: proto.Request{Op: proto.OpRelease, Token: token}, Keys: keys}
}

// WithWire3 sets the servers' addresses (host:port) for protocol version 3, which
// key sets require. For a cluster, list all members in the order of their node
// numbers. WithSecret and WithTLS apply to these addresses too.
//
// fingerprint identifies the cluster, and the Client talks to no other. It is the
// 64 hexadecimal digits shown by ticketd version --data-dir and by /status, and
// may be empty for a standalone server.
func WithWire3(addrs []string, fingerprint string) Option {
	return func(c *Client) { c.wire3 = &wire3Option{slices.Clone(addrs), fingerprint} }
}

// wire3Option is what WithWire3 was given.
type wire3Option struct {
	addrs       []string
	fingerprint string
}

// finishSets makes the Client for sets, once all options are known.
func (c *Client) finishSets() error {
	if c.wire3 == nil {
		return nil
	}
	mode, f, err := parseFingerprint(c.wire3.fingerprint)
	if err != nil {
		return err
	}
	sets, err := newClient(c.wire3.addrs, WithSecret(c.secret))
	if err != nil {
		return err
	}
	sets.tls = c.tls
	sets.speech = &wire3Speech{sets.addrs, mode, f}
	c.sets = sets
	return nil
}

// AcquireSet locks all of keys atomically, or none. It takes 1 to SetKeysMax
// distinct keys in any order, and waits in all their queues for as long as
// WithWait and ctx allow. Concurrent calls cannot deadlock. While it waits, it
// reserves each key in whose queue it has reached the front.
//
// The lease is at most 250 s. A wait of more than 255 s is split into several
// requests, each of which starts at the back of the queues. The errors are those
// of Acquire, and ErrArgument if the Client was created without WithWire3.
func (c *Client) AcquireSet(ctx context.Context, keys []string, options ...AcquireOption) (*Set, error) {
	return c.acquireSet(ctx, keys, acquiring{wait: forever, lease: DefaultLease}, options)
}

// TryAcquireSet is like AcquireSet, but returns ErrTimeout at once if one of the
// keys is held or has waiters.
func (c *Client) TryAcquireSet(ctx context.Context, keys []string, options ...AcquireOption) (*Set, error) {
	return c.acquireSet(ctx, keys, acquiring{lease: DefaultLease}, options)
}

// ReleaseSet releases the set that was granted with token, to this or any other
// Client. keys must be all keys of the set, in any order. The errors are those of
// Release, including ErrNotHeld if the token belongs to a different set.
func (c *Client) ReleaseSet(ctx context.Context, keys []string, token uint64) error {
	sorted, err := c.checkSet(keys)
	if err == nil && token == 0 {
		err = fmt.Errorf("%w: token must not be 0", ErrArgument)
	}
	if err != nil {
		return err
	}
	return c.sets.release(ctx, releaseOfSet(sorted, token))
}

func (c *Client) acquireSet(ctx context.Context, keys []string, a acquiring, options []AcquireOption) (*Set, error) {
	for _, option := range options {
		option(&a)
	}
	sorted, err := c.checkSet(keys)
	if err := errors.Join(a.err, err, checkSetLease(a.lease)); err != nil {
		return nil, err
	}
	sets := c.sets
	if !sets.begin() {
		return nil, ErrClosed
	}
	defer sets.workers.Done()
	began := sets.now()
	r := request{Request: proto.Request{Op: proto.OpAcquire, Lease: uint16(a.lease / time.Second)}, Keys: sorted}
	for wait := a.wait; ; wait = a.wait - (sets.now() - began) {
		got, err := sets.exchange(ctx, r, max(wait, 0))
		switch {
		case err != nil:
			return nil, err
		case got.op == proto.ReplyBusy:
			return nil, openly(ErrBusy, got.open)
		case got.op == proto.ReplyTimedOut && a.wait-(sets.now()-began) < time.Second:
			return nil, openly(ErrTimeout, got.open) // a wait ends a moment early there
		case got.op == proto.ReplyTimedOut:
			continue // more than the wire can carry
		case sets.now() < got.since+surely(r.Lease):
			s := &Set{client: sets, keys: sorted}
			s.begin(sets, got.token, r.Lease, got.since)
			return s, nil
		}
		sets.giveBack(grant{r, got.token}) // its lease is over, for all that is known
		if a.wait-(sets.now()-began) < time.Second {
			return nil, ErrLost
		}
	}
}

// checkSet wants keys that can be sent, and sorts them.
func (c *Client) checkSet(keys []string) ([]string, error) {
	if c.sets == nil {
		return nil, fmt.Errorf("%w: key sets require WithWire3", ErrArgument)
	}
	if len(keys) < 1 || len(keys) > SetKeysMax {
		return nil, fmt.Errorf("%w: got %d keys, a key set must have 1 to %d", ErrArgument, len(keys), SetKeysMax)
	}
	sorted := slices.Sorted(slices.Values(keys))
	for i, key := range sorted {
		if err := checkKey(key); err != nil {
			return nil, err
		}
		if i > 0 && sorted[i-1] == key {
			return nil, fmt.Errorf("%w: duplicate key %q", ErrArgument, key)
		}
	}
	return sorted, nil
}

func checkSetLease(d time.Duration) error {
	if d > wire3.LeaseMaxSeconds*time.Second {
		return fmt.Errorf("%w: lease %v exceeds the maximum of %d seconds for a key set", ErrArgument, d, wire3.LeaseMaxSeconds)
	}
	return nil
}
