package gateway

import (
	"context"
	"errors"
	"net/http"

	"ticketing/client"
	"ticketing/internal/caller"
)

// This file has the three calls with holder_id.

func (c *call) acquireAs(ctx context.Context) error {
	var withdraw func()
	internal := caller.Option[client.AcquireOption](caller.Options{Withdraw: &withdraw, Pause: &c.pause})
	var receipt client.Receipt
	err := c.queue(func(options []client.AcquireOption) (err error) {
		receipt, err = c.client.AcquireAs(ctx, c.holderID, c.lockNames(), c.lease, append(options, internal)...)
		return err
	})
	if err != nil {
		return c.explainRefusal(ctx, err)
	}
	body := c.grantOf(&receipt)
	body.EnteredAgain = &receipt.EnteredAgain
	delivered, err := c.deliver(body)
	if !delivered {
		withdraw()
	}
	return err
}

func (c *call) renewAs(ctx context.Context) error {
	receipt, err := c.client.KeepAs(ctx, c.holderID, c.lockNames(), c.lease)
	if errors.Is(err, client.ErrNotHeld) {
		refusal := notHeld.errorf("this holder ID holds none of the keys: the lease has expired, or the lock was released; %s", caller.OtherSecretAdvice)
		refusal.Warning = c.warningIfNothingHeld()
		return refusal
	}
	if err != nil {
		return err
	}
	body := c.grantOf(&receipt)
	if body.LeaseS <= 0 {
		return errLeaseOver
	}
	c.respond(http.StatusOK, body)
	return nil
}

func (c *call) releaseAs(ctx context.Context) error {
	wasHeld, err := c.client.ReleaseAs(ctx, c.holderID, c.lockNames())
	if err != nil {
		return err
	}
	warning := c.warning()
	if !wasHeld {
		warning = joinWarnings(c.warningIfNothingHeld(), "nothing was released", caller.OtherSecretAdvice)
	}
	c.respond(http.StatusOK, released{Key: c.key, Keys: c.keys, Released: &wasHeld, Warning: warning})
	return nil
}

func (c *call) grantOf(receipt *client.Receipt) *grant {
	body := &grant{Token: receipt.Token, LeaseS: seconds(receipt.Remaining), Warning: c.warning()}
	c.describeKeys(body, receipt.Keys, receipt.Names)
	if receipt.Place >= 0 {
		body.Place = &receipt.Place
	}
	return body
}
