// Package caller lets this project's own programs tell a Client more about a call than its
// options can.
package caller

import (
	"context"
	"time"

	"ticketing/proto"
)

type key struct{}

// With returns a context whose requests are made on behalf of c. That is for the HTTP gateway
// alone, because the client ports reject the resulting frame.
func With(ctx context.Context, c *proto.Caller) context.Context {
	return context.WithValue(ctx, key{}, c)
}

// From returns nil unless ctx descends from With.
func From(ctx context.Context) *proto.Caller {
	c, _ := ctx.Value(key{}).(*proto.Caller)
	return c
}

type stopKey struct{}

// Notice returns how long before the end of such a lease the work is stopped.
type Notice func(lease time.Duration) time.Duration

// StopBefore returns a context for an acquire or for Lock.Hold whose work is stopped before the lease
// ends, as that of `ticket run` is. The Client then times its renewals for that earlier deadline.
func StopBefore(ctx context.Context, notice Notice) context.Context {
	return context.WithValue(ctx, stopKey{}, notice)
}

// StopsBefore returns a Notice of 0 unless ctx descends from StopBefore.
func StopsBefore(ctx context.Context) Notice {
	if notice, ok := ctx.Value(stopKey{}).(Notice); ok {
		return notice
	}
	return func(time.Duration) time.Duration { return 0 }
}

type shortestLeaseKey struct{}

// ShortestLease tells an acquire that its work cannot do with a lease below d. The default lease is then
// refused under a lower limit on leases, instead of following it.
func ShortestLease(ctx context.Context, d time.Duration) context.Context {
	return context.WithValue(ctx, shortestLeaseKey{}, d)
}

// NeedsLease returns the d of ShortestLease, or 0.
func NeedsLease(ctx context.Context) time.Duration {
	d, _ := ctx.Value(shortestLeaseKey{}).(time.Duration)
	return d
}

type holderKey struct{}

// AsHolder returns a context for a Dial whose Client is about to renew or release a lock by its token, as that
// of `ticket renew` is. A full server may then let it into the reserve for holders.
func AsHolder(ctx context.Context) context.Context { return context.WithValue(ctx, holderKey{}, true) }

// IsHolder reports whether ctx descends from AsHolder.
func IsHolder(ctx context.Context) bool { return ctx.Value(holderKey{}) != nil }

type atLeastKey struct{}

// AtLeast tells an acquire that its caller means to keep the key for d. The acquire then fails if d is
// above the server's limit on leases, as with client.WithAtLeast.
func AtLeast(ctx context.Context, d time.Duration) context.Context {
	return context.WithValue(ctx, atLeastKey{}, d)
}

// KeepsAtLeast returns the d of AtLeast, or 0.
func KeepsAtLeast(ctx context.Context) time.Duration {
	d, _ := ctx.Value(atLeastKey{}).(time.Duration)
	return d
}
