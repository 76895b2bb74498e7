package client

import (
	"context"
	"errors"
	"testing"
	"time"

	"ticketing/proto"
)

func refuseForAWaitingPeriod(s *session) {
	why := proto.Refusal{Obstacle: proto.ObstacleWaitingPeriod, RemainingMillis: 42_000}
	for r, ok := s.next(); ok; r, ok = s.next() {
		if r.Op == proto.OpInspect {
			s.send(inspected(r, proto.Inspection{Refusal: why}))
		} else if r.Op != 0 {
			s.send(proto.AppendRefused(nil, r.Owner, []byte("k"), &why))
		}
	}
}

// A job that is skipped when its key is held would otherwise be skipped on every host.
func TestNoCallTakesAWaitingPeriodForAHeldKey(t *testing.T) {
	ctx := context.Background()
	short := WithWait(time.Millisecond)
	errorOf := func(_ any, err error) error { return err }
	for name, call := range map[string]func(c *Client) error{
		"Acquire":       func(c *Client) error { return errorOf(c.Acquire(ctx, "k", short)) },
		"TryAcquire":    func(c *Client) error { return errorOf(c.TryAcquire(ctx, "k", WithLimit(3))) },
		"TryAcquireSet": func(c *Client) error { return errorOf(c.TryAcquireSet(ctx, []string{"k", "l"})) },
		"AcquireAs":     func(c *Client) error { return errorOf(c.AcquireAs(ctx, "id", []string{"k"}, time.Minute, TryOnce())) },
		"Do":            func(c *Client) error { return c.Do(ctx, "k", nil, TryOnce()) },
		"DoSet":         func(c *Client) error { return c.DoSet(ctx, []string{"k", "l"}, nil, short) },
		"Elect":         func(c *Client) error { return c.Elect(ctx, "k", nil, short) },
		"Inspect":       func(c *Client) error { return errorOf(c.Inspect(ctx, "k")) },
	} {
		t.Run(name, func(t *testing.T) {
			withServer(t, func(t *testing.T, env *testEnv) {
				env.serve("a:1", refuseForAWaitingPeriod)
				err := call(env.client)
				wantErrors(t, err, ErrUnavailable)
				if period, ok := errors.AsType[*WaitingPeriodError](err); !ok || period.Remaining != 42*time.Second ||
					errors.Is(err, ErrTimeout) || errors.Is(err, ErrUnknownOutcome) {
					t.Errorf("the error is %#v", err)
				}
			})
		})
	}
}
