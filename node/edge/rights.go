package edge

import (
	"ticketing/lock"
	"ticketing/node/exchange"
	"ticketing/proto"
)

// Rights says which keys a client may use. Its answers can change at any time.
//
// The edge checks the keys that a request names. A set's other keys are protected by the
// table, which lets only the name that acquired it use the first key for all.
type Rights interface {
	// Name replaces Client.SecretName.
	Name() string
	MayWrite(key []byte) bool
	MayRead(key []byte) bool
	// Revoked reports whether the client's secret has been removed since it connected.
	Revoked() bool
}

// authorize reports whether c, which must have Rights, has the rights for r. It also notices
// when the client's secret has been given another name.
func (c *Conn) authorize(r *Request) bool {
	if !c.mayUseKeys(r) {
		return false
	}
	if name := c.client.Rights.Name(); name != c.client.SecretName {
		c.client.SecretName, c.identified = name, false
	}
	return true
}

func (c *Conn) mayUseKeys(r *Request) bool {
	switch {
	case r.Op == Inspect, r.Op == Watch:
		return c.client.Rights.MayRead(r.Keys[0])
	case r.Op == AskTime:
		return true // it names no key, and the acquire that follows is checked
	case r.isProbe() && !c.client.Rights.Revoked():
		return true // it changes and reveals nothing, and a client that pings does not know its prefixes
	}
	for _, key := range r.Keys {
		if !c.client.Rights.MayWrite(key) {
			return false
		}
	}
	return true
}

// mustAnswerInTurn reports whether a denial of r could pass the answer to an earlier request with its token,
// which was admitted while c still had the right. The client would then take one for the other.
func (c *Conn) mustAnswerInTurn(r *Request) bool {
	switch r.Op {
	case Release, ReleaseLater, Keep, Renew:
		return c.inflight > 0
	}
	return false
}

// deny answers a request for a key that the client may not use. Only X, I, F and the job requests have an
// answer for that. The others get answers that every client knows and that reveal nothing about the key.
func (e *Edge) deny(c *Conn, r *Request) {
	if r.Op == AcquireExtended && r.Detailed || r.Op.isJobRequest() {
		e.respondDenied(c, r.ID, r.Keys[0])
		return
	}
	if r.Op == Inspect {
		e.denyInspect(c, r.ID, r.Keys[0])
		return
	}
	if r.Op == Watch {
		e.refuseWatch(c, r.ID, r.Keys[0], proto.ObstacleDenied)
		return
	}
	e.answer = exchange.Answer{ID: r.ID, Token: r.Token, Result: lock.NotHeld}
	if r.Op.acquires() {
		e.answer.Result = lock.TimedOut
	} else if r.Op == Withdraw {
		e.answer.Result = lock.Withdrawn
	}
	e.respond(c, &e.answer, r.Keys[0])
}

// takeBackForbiddenGrant reports whether a is a grant for which c, which has Rights, lost the right while it
// waited. It releases such a grant, because c could neither have withdrawn the request nor release the lock.
func (e *Edge) takeBackForbiddenGrant(c *Conn, a *exchange.Answer, key []byte) bool {
	if a.Result != lock.Granted || c.client.Rights.MayWrite(key) {
		return false
	}
	if e.leads() {
		e.releaseUndelivered(a.Token, key)
	}
	return true
}

// Revoked reports whether c has Rights, and its secret has been removed.
func (c *Conn) Revoked() bool { return c.client.Rights != nil && c.client.Rights.Revoked() }

// dismissInsteadOfDenying ends c if its secret has been removed, and reports whether it has done so. The client then
// dials again with its new secret and repeats its requests, while a denial would tell it that its lock is lost.
//
// If closing might release a lock, c stays. Only the table knows whether it would, and the frontend asks it.
func (e *Edge) dismissInsteadOfDenying(c *Conn) bool {
	if e.view.ReleaseOnDisconnect || !c.Revoked() {
		return false
	}
	e.dismiss(c)
	return true
}

// DismissRevoked ends c, once the answers that it has so far are sent, if its secret has been removed.
func (e *Edge) DismissRevoked(c *Conn) {
	if c.Revoked() {
		e.dismiss(c)
	}
}
