// Package caller lets the HTTP gateway tell a Client whom a request is for. It is not an
// option of the Client because the client ports reject the resulting frame.
package caller

import (
	"context"

	"ticketing/proto"
)

type key struct{}

// With returns a context whose requests are made on behalf of c.
func With(ctx context.Context, c *proto.Caller) context.Context {
	return context.WithValue(ctx, key{}, c)
}

// From returns nil unless ctx descends from With.
func From(ctx context.Context) *proto.Caller {
	c, _ := ctx.Value(key{}).(*proto.Caller)
	return c
}
