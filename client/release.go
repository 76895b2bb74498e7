package client

import (
	"context"
	"errors"
	"slices"

	"ticketing/proto"
)

// Release releases the lock on key that was granted with token, to this or any
// other Client.
//
// It returns ErrNotHeld if key is not held with token. Other errors are
// ErrUnavailable, ErrAuth, ErrProtocol, ErrClosed, ErrArgument and that of ctx. An
// error also matches ErrUnknownOutcome if an attempt got no answer; that attempt
// may have released the lock, or may still do so.
func (c *Client) Release(ctx context.Context, key string, token uint64) error {
	if err := checkKey(key); err != nil {
		return err
	}
	return c.release(ctx, request{Request: proto.Request{Op: proto.OpRelease, Token: token, Key: []byte(key)}})
}

func (c *Client) release(ctx context.Context, r request) error {
	got, err := c.exchange(ctx, r, 0)
	switch {
	case err != nil:
		return err
	case got.op == proto.ReplyReleased:
		return nil
	}
	return openly(ErrNotHeld, got.open)
}

// grant is what a server granted and nobody holds.
type grant struct {
	acquire request
	token   uint64
}

func (g *grant) release() request {
	return request{
		Request: proto.Request{Op: proto.OpRelease, Token: g.token, Key: g.acquire.Key},
		Keys:    g.acquire.Keys,
	}
}

// giveBack releases what nobody will hold, without making anyone wait for it. If
// it fails, the key is held until its lease is over.
func (c *Client) giveBack(g grant) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.life.Err() != nil {
		c.unclaimed = append(c.unclaimed, g)
		return
	}
	c.workers.Go(func() {
		if err := c.release(context.Background(), g.release()); errors.Is(err, ErrClosed) {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.unclaimed = append(c.unclaimed, g)
		}
	})
}

// handBack releases what is unclaimed on a connection of its own. It is the last thing that
// a Client does: all others have ended, so that no more grants can come.
func (c *Client) handBack() {
	c.mu.Lock()
	grants, first := c.unclaimed, slices.Index(c.addrs, c.aim)
	c.mu.Unlock()
	if len(grants) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), lingerTime)
	defer cancel()
	for i := range c.addrs {
		nc, err := c.dial(ctx, c.addrs[(first+i)%len(c.addrs)])
		if err != nil {
			continue
		}
		cn := newConn(c, &node{}, nc)
		c.workers.Go(cn.read)
		c.workers.Go(cn.write)
		grants = releaseOn(ctx, cn, grants)
		cn.end(ErrClosed)
		c.workers.Wait()
		if len(grants) == 0 {
			return
		}
	}
}

// releaseOn returns the grants whose release was not answered.
func releaseOn(ctx context.Context, cn *conn, grants []grant) (left []grant) {
	var calls []*call
	for _, g := range grants {
		calls = append(calls, cn.send(g.release()))
	}
	for i, cl := range calls {
		select {
		case <-cl.done:
		case <-ctx.Done():
			cn.end(ctx.Err())
			<-cl.done
		}
		if cl.err != nil {
			left = append(left, grants[i])
		}
	}
	return left
}
