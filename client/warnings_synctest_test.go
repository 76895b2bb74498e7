package client

import (
	"context"
	"fmt"
	"testing"
	"time"

	"ticketing/proto"
)

// withLogOf makes the Client of env log to a new book.
func withLogOf(env *testEnv) *logBook {
	log := new(logBook)
	log.option()(env.client)
	return log
}

func wantLines(t *testing.T, log *logBook, text string, want int) {
	t.Helper()
	if got := log.count(text); got != want {
		t.Errorf("the log says %q %d times, want %d:\n%s", text, got, want, &log.text)
	}
}

func TestAShortenedDefaultLeaseIsLoggedOnce(t *testing.T) {
	withLimitedServer(t, shortLimit, func(t *testing.T, env *testEnv, _ *queueServer) {
		log := withLogOf(env)
		wantErrors(t, env.client.Do(t.Context(), "k", workFor(shortLimit), WithLease(time.Second)))
		wantLines(t, log, "--max-lease", 0)
		for range 2 {
			wantErrors(t, env.client.Do(t.Context(), "k", func(context.Context, *Lock) error {
				wantLines(t, log, "--max-lease", 1)
				pass(shortLimit)
				return nil
			}))
		}
		wantLines(t, log, "default=30s lease=6s", 1)
	})
}

func TestADefaultLeaseThatARenewalShortensIsLogged(t *testing.T) {
	withLimitedServer(t, DefaultLease, func(t *testing.T, env *testEnv, server *queueServer) {
		log := withLogOf(env)
		lock := env.mustAcquireWith(AutoRenew())
		<-lock.Renewed()
		wantLines(t, log, "--max-lease", 0)
		server.change(func() { server.maxLease = shortLimit })
		server.cut()
		<-lock.Renewed()
		wantLines(t, log, "--max-lease", 1)
	})
}

// refuseAll answers every acquire and inspect with this obstacle.
func refuseAll(obstacle proto.Obstacle) func(*session) {
	why := proto.Refusal{Obstacle: obstacle, RemainingMillis: 42_000}
	return func(s *session) {
		for r, ok := s.next(); ok; r, ok = s.next() {
			switch r.Op {
			case opX:
				s.send(proto.AppendRefused(nil, r.Owner, []byte("k"), &why))
			case proto.OpInspect:
				s.send(inspected(r, proto.Inspection{Refusal: why}))
			}
		}
	}
}

func TestEveryCallThatAWaitingPeriodRefusesIsLogged(t *testing.T) {
	ctx := context.Background()
	short := WithWait(time.Millisecond)
	for name, call := range map[string]func(c *Client){
		"Acquire":       func(c *Client) { c.Acquire(ctx, "k", short) },
		"TryAcquire":    func(c *Client) { c.TryAcquire(ctx, "k", WithLimit(3)) },
		"TryAcquireSet": func(c *Client) { c.TryAcquireSet(ctx, []string{"k", "l"}) },
		"Do":            func(c *Client) { c.Do(ctx, "k", nil, TryOnce()) },
		"DoSet":         func(c *Client) { c.DoSet(ctx, []string{"k", "l"}, nil, short) },
		"Elect":         func(c *Client) { c.Elect(ctx, "k", nil, short) },
		"Inspect":       func(c *Client) { c.Inspect(ctx, "k") },
	} {
		for obstacle, lines := range map[proto.Obstacle]int{proto.ObstacleWaitingPeriod: 1, proto.ObstacleHeld: 0} {
			t.Run(fmt.Sprint(name, "/", obstacle), func(t *testing.T) {
				withServer(t, func(t *testing.T, env *testEnv) {
					log := withLogOf(env)
					env.serve("a:1", refuseAll(obstacle))
					call(env.client)
					wantLines(t, log, "level=WARN", lines)
					wantLines(t, log, "in a waiting period, and grant no lock for another 42s", lines)
				})
			})
		}
	}
}

func TestAWaitingPeriodIsLoggedForTwentyKeysInTenSeconds(t *testing.T) {
	withServer(t, func(t *testing.T, env *testEnv) {
		log := withLogOf(env)
		env.serve("a:1", refuseAll(proto.ObstacleWaitingPeriod))
		for round := 1; round <= 2; round++ {
			for i := range 60 {
				env.client.TryAcquire(t.Context(), fmt.Sprint("k", i/2))
			}
			wantLines(t, log, "level=WARN", round*20)
			wantLines(t, log, "key=k0 ", round)
			pass(10 * time.Second)
		}
	})
}
