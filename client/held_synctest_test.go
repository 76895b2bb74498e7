package client

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"ticketing/proto"
)

func refuseForAWaitingPeriod(s *session) {
	why := proto.Refusal{Obstacle: proto.ObstacleWaitingPeriod, RemainingMillis: 42_000, Note: []byte("after an outage")}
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
				if period, ok := errors.AsType[*WaitingPeriodError](err); !ok || *period != (WaitingPeriodError{42 * time.Second, "after an outage"}) ||
					errors.Is(err, ErrTimeout) || errors.Is(err, ErrUnknownOutcome) {
					t.Errorf("the error is %#v", err)
				}
			})
		})
	}
}

func TestAWaitingPeriodIsNamedWithAndWithoutItsReason(t *testing.T) {
	const rest = ", and grant no lock for another 1.5s, so that any earlier lease can end"
	for reason, want := range map[string]string{
		"":                "the servers are in a waiting period" + rest,
		"after an outage": "the servers are in a waiting period after an outage" + rest,
	} {
		if got := (&WaitingPeriodError{1500 * time.Millisecond, reason}).Error(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func refusedForAPeriod(r proto.Request, left time.Duration) []byte {
	return proto.AppendRefused(nil, r.Owner, r.Key, &proto.Refusal{Obstacle: proto.ObstacleWaitingPeriod, RemainingMillis: uint32(left.Milliseconds())})
}

func TestAJobAsksAgainWhenTheWaitingPeriodEnds(t *testing.T) {
	const s, ms = time.Second, time.Millisecond
	type times = []time.Duration
	for name, tc := range map[string]struct {
		wait      time.Duration
		left      times // of the period, in each refusal; a further request is granted
		askedAt   times
		isGranted bool
	}{
		"a short period":             {time.Minute, times{3 * s}, times{0, 3 * s}, true},
		"a long one":                 {time.Minute, times{12 * s, 7 * s, 2 * s}, times{0, 5 * s, 10 * s, 12 * s}, true},
		"one that is ended early":    {forever, times{8 * time.Hour}, times{0, 5 * s}, true},
		"one with no time left":      {time.Minute, times{0, 0}, times{0, 100 * ms, 200 * ms}, true},
		"the wait ends meanwhile":    {150 * ms, times{0, 0, 0}, times{0, 100 * ms, 150 * ms}, false},
		"one that outlasts the wait": {3 * s, times{3 * s}, times{0}, false},
		"one that grows":             {10 * s, times{3 * s, 30 * s}, times{0, 3 * s}, false},
		"a single try":               {0, times{0}, times{0}, false},
	} {
		t.Run(name, func(t *testing.T) {
			withServer(t, func(t *testing.T, env *testEnv) {
				var askedAt times
				env.serveInTurn("a:1", func(s *session) {
					for i := range tc.askedAt {
						r := s.want(opS)
						if askedAt = append(askedAt, env.elapsed()); r.Try != 0 {
							t.Errorf("server: request %d is a retry", i)
						}
						if i < len(tc.left) {
							s.send(refusedForAPeriod(r, tc.left[i]))
						} else {
							s.send(receiptFor(r, 7, "k", time.Minute))
						}
					}
					s.wantEnd()
				})
				var options []AcquireOption
				if tc.wait != forever {
					options = append(options, WithWait(tc.wait))
				}
				_, err := env.client.AcquireAs(t.Context(), "job", []string{"k"}, time.Minute, options...)
				if _, isPeriod := err.(*WaitingPeriodError); tc.isGranted && err != nil || !tc.isGranted && !isPeriod {
					t.Errorf("the error is %v", err)
				}
				if !slices.Equal(askedAt, tc.askedAt) {
					t.Errorf("it has asked at %v, want %v", askedAt, tc.askedAt)
				}
				wantAt(t, "the end of the call", env.elapsed(), tc.askedAt[len(tc.askedAt)-1])
			})
		})
	}
}

func TestAPauseForAWaitingPeriodEndsAtOnceAndLeavesNothing(t *testing.T) {
	for _, want := range []error{context.Canceled, ErrClosed} {
		withServer(t, func(t *testing.T, env *testEnv) {
			env.serveInTurn("a:1", func(s *session) {
				s.send(refusedForAPeriod(s.want(opS), time.Hour))
				s.wantEnd()
			})
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			time.AfterFunc(time.Second, map[error]func(){context.Canceled: cancel, ErrClosed: env.client.Close}[want])
			if _, err := env.client.AcquireAs(ctx, "job", []string{"k"}, time.Minute); err != want {
				t.Errorf("got %v, want exactly %v", err, want)
			}
			wantAt(t, "the end of the call", env.elapsed(), time.Second)
		})
	}
}

func TestAnOutageAfterThePauseIsNoUnknownOutcome(t *testing.T) {
	withServer(t, func(t *testing.T, env *testEnv) {
		env.serve("a:1", func(s *session) {
			env.serve("a:1", nil)
			s.send(refusedForAPeriod(s.want(opS), 3*time.Second))
		})
		_, err := env.client.AcquireAs(t.Context(), "job", []string{"k"}, time.Minute, WithWait(10*time.Second))
		if !errors.Is(err, errRefused) || errors.Is(err, ErrUnknownOutcome) {
			t.Errorf("the error is %v", err)
		}
	})
}
