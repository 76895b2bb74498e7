package main

import (
	"context"
	"errors"
	"log"
	"strconv"
	"sync"
	"time"

	"ticketing/client"
	"ticketing/test/conformance/internal/adapter"
)

// ordersMax is more than the driver sends to a work that is busy or has ended.
const ordersMax = 16

var errWork = errors.New("the work has failed")

// call is one use of Client.Do, with the commands for its work.
type call struct {
	adapter.Command
	client *client.Client
	cancel context.CancelFunc
	orders chan adapter.Command
}

// held is what a Lock and a Set have in common.
type held interface {
	Token() uint64
	Place() int
	Err() error
	ReleaseAfter(context.Context, time.Duration) error
}

func milliseconds(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }

func (c *call) emit(event string, more adapter.Fields) {
	more["call"] = c.Call
	adapter.Emit(event, more)
}

func (c *call) run(ctx context.Context) {
	var err error
	switch {
	case c.Do == "hold_many":
		err = c.holdMany(ctx)
	case len(c.Keys) == 1:
		err = c.client.Do(ctx, c.Keys[0], func(ctx context.Context, lock *client.Lock) error { return c.work(ctx, lock) }, c.options()...)
	default:
		err = c.client.DoSet(ctx, c.Keys, func(ctx context.Context, set *client.Set) error { return c.work(ctx, set) }, c.options()...)
	}
	c.emit("ended", describe(err))
}

func (c *call) options() (options []client.AcquireOption) {
	add := func(wanted bool, option client.AcquireOption) {
		if wanted {
			options = append(options, option)
		}
	}
	if c.WaitMS != nil {
		add(*c.WaitMS == 0, client.TryOnce())
		add(*c.WaitMS > 0, client.WithWait(milliseconds(*c.WaitMS)))
	}
	add(c.LeaseMS > 0, client.WithLease(milliseconds(c.LeaseMS)))
	if c.Note != nil {
		add(true, client.WithNote(*c.Note))
	}
	add(c.Limit > 0, client.WithLimit(c.Limit))
	add(c.Shared, client.Shared())
	add(c.AtLeastMS > 0, client.WithAtLeast(milliseconds(c.AtLeastMS)))
	return options
}

func (c *call) work(ctx context.Context, lock held) error {
	c.emit("working", adapter.Fields{"token": strconv.FormatUint(lock.Token(), 10), "place": lock.Place()})
	defer context.AfterFunc(ctx, func() { c.emit("interrupted", adapter.Fields{}) })()
	for {
		switch order := <-c.orders; order.Do {
		case "check":
			c.emit("checked", adapter.Fields{"valid": lock.Err() == nil})
		case "check_after_pause":
			c.emit("spinning", adapter.Fields{})
			spinUntilPaused(milliseconds(order.MS))
			c.emit("checked", adapter.Fields{"valid": lock.Err() == nil})
		case "block":
			adapter.Block(order)
			c.emit("unblocked", adapter.Fields{})
		case "release_later":
			if err := lock.ReleaseAfter(context.WithoutCancel(ctx), milliseconds(order.MS)); err != nil {
				return err
			}
			c.emit("released", adapter.Fields{})
		case "finish":
			if order.Fail {
				return errWork
			}
			return nil
		default:
			log.Fatalf("unknown command %q", order.Do)
		}
	}
}

func spinUntilPaused(gap time.Duration) {
	for last, now := time.Now(), time.Now(); now.Sub(last) < gap; {
		last, now = now, time.Now()
	}
}

func (c *call) holdMany(ctx context.Context) error {
	var acquired, ended sync.WaitGroup
	finish := make(chan struct{})
	errs := make([]error, len(c.Keys))
	options := c.options()
	for i, key := range c.Keys {
		acquired.Add(1)
		ended.Go(func() {
			done := sync.OnceFunc(acquired.Done)
			defer done()
			errs[i] = c.client.Do(ctx, key, func(context.Context, *client.Lock) error {
				done()
				<-finish
				return nil
			}, options...)
		})
	}
	acquired.Wait()
	c.emit("working", adapter.Fields{})
	<-c.orders
	close(finish)
	ended.Wait()
	return errors.Join(errs...)
}

// describe returns the fields of the event "ended".
func describe(err error) adapter.Fields {
	if err == nil {
		return adapter.Fields{"errors": []string{}}
	}
	end := adapter.Fields{"message": err.Error()}
	found := matching(err, map[string]error{
		"held": client.ErrTimeout, "lost": client.ErrLost, "work": errWork, "cancelled": context.Canceled,
		"unavailable": client.ErrUnavailable, "secret": client.ErrAuth, "unsupported": client.ErrUnsupported,
	})
	if end["errors"] = found; found == nil {
		end["errors"] = []string{"other"}
	}
	switch {
	case errors.Is(err, client.ErrNotHeld):
		end["cause"] = "not_held"
	case errors.Is(err, client.ErrAuth):
		end["cause"] = "secret"
	case errors.Is(err, client.ErrUnavailable):
		end["cause"] = "no_answer"
	}
	if holder, ok := errors.AsType[*client.HeldError](err); ok {
		end["holder"] = adapter.Fields{"note": holder.Note, "held_ms": holder.HeldFor.Milliseconds()}
	}
	return end
}

func matching(err error, targets map[string]error) (names []string) {
	for name, target := range targets {
		if errors.Is(err, target) {
			names = append(names, name)
		}
	}
	return names
}
