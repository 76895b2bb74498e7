package edge

import (
	"strings"

	"ticketing/lock"
	"ticketing/node/exchange"
	"ticketing/proto"
)

// Only the job requests of wire 2 get a receipt, so this answer needs no Codec.

// routeReceipt tells a client which grant its request has got or found. firstKey is that of the grant.
func (e *Edge) routeReceipt(a *exchange.Answer, firstKey []byte, receipt exchange.Receipt) {
	a.Result = receipt.Result
	c := e.find(a.Conn)
	if c == nil {
		e.routeToNobody(a, firstKey)
		return
	}
	c.inflight -= int(a.Keys)
	if c.client.Rights != nil && e.denyForbiddenReceipt(c, a, receipt.Keys) {
		return
	}
	if a.Result == lock.Granted {
		c.undelivered.add(a.Token, firstKey) // if it is pinned, the table will not take it back
	}
	if a.Result != lock.Found {
		c.Surplus = false
		c.leases.started(a, e.Now)
	}
	e.countAnswer(c, a.ID, false)
	c.out = proto.AppendReceipt(c.out, a.Token, a.ID, &proto.Receipt{
		Keys:            []byte(strings.Join(receipt.Keys, " ")),
		RemainingMillis: uint32(receipt.Remaining / millisecond),
		HasPlace:        a.HasPlace,
		Place:           a.Place,
		Pinned:          receipt.Pinned,
	})
	e.markDirty(c)
}

// denyForbiddenReceipt reports whether c, which has Rights, must not get the receipt with these keys. It has then answered the request.
func (e *Edge) denyForbiddenReceipt(c *Conn, a *exchange.Answer, keys []string) bool {
	for i, name := range keys {
		key := []byte(name)
		// A release by ID goes on with the grant's first key, which it need not have named. Without the right
		// to that key it would get "not held", and its client would report that the lock is released.
		cannotRelease := a.Result == lock.Found && i == 0 && !c.client.Rights.MayWrite(key)
		if cannotRelease || e.takeBackForbiddenGrant(c, a, key) {
			if !e.dismissInsteadOfDenying(c) {
				e.respondDenied(c, a.ID, key)
			}
			return true
		}
	}
	return false
}
