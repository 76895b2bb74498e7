package main

import (
	"slices"
	"strings"
	"time"

	"ticketing/proto"
	"ticketing/test/live/conformance/internal/proxy"
)

// Holder IDs, and the rules about them.

const (
	jobID      = "pull request 12" // it is no key, so a client must map it as the driver's HTTP calls do
	otherJobID = "pr-13"
)

// acquireAs starts an acquire with a holder ID, and does not wait for it. Nor do renewAs and releaseAs.
func (a *adapter) acquireAs(id string, asked ask) *call {
	asked.holderID = &id
	return a.begin("acquire_as", asked)
}

func (a *adapter) renewAs(id string, lease time.Duration, names ...string) *call {
	return a.request(command{Do: "renew_as", HolderID: &id, Keys: names, LeaseMS: lease.Milliseconds()})
}

func (a *adapter) releaseAs(id string, names ...string) *call {
	return a.request(command{Do: "release_as", HolderID: &id, Keys: names})
}

// awaitReceipt waits for the end of an acquire or a renewal that must succeed.
func (c *call) awaitReceipt() receipt {
	end := c.await("ended")
	c.scene.expect(end)
	c.scene.forbid(end.Receipt == nil, "the call has returned no receipt")
	c.token = end.Receipt.Token
	return *end.Receipt
}

// expectReceipt is awaitReceipt for a lock with a long lease on these devices.
func (c *call) expectReceipt(want pool, enteredAgain bool) receipt {
	s, got := c.scene, c.awaitReceipt()
	s.expectDevices(got.Keys, got.Names, want)
	s.forbid(got.EnteredAgain != enteredAgain, "the receipt says \"entered again: %v\", want %v", got.EnteredAgain, enteredAgain)
	s.forbid(got.remaining() < longLease/2, "the receipt has only %v left", got.remaining())
	for _, key := range want.keys {
		s.expectTokens(key, got.Token)
	}
	return got
}

// expectReleased waits for the end of a release, which must succeed and say whether it has found a lock.
func (c *call) expectReleased(want bool) {
	end := c.await("ended")
	c.scene.expect(end)
	c.scene.forbid(end.Released == nil || *end.Released != want, "the release does not say \"released: %v\"", want)
}

var holderIDs = []scenario{
	{name: "a lock outlives its process, and another enters again, renews and releases", needs: needs(hasHolderIDs, hasPools, hasLimit, hasNote),
		play: func(s *scene) {
			s.setRule(proxy.First(proxy.Granted, cut)) // a retry has not entered again
			first, p := s.start(), s.newPool("host")
			devices, granted := ask{keys: p.names, take: new(2), lease: longLease}, p.part(1, 3)
			repair := s.take(p.keys[0])
			c := first.acquireAs(jobID, devices)
			earlier := c.expectReceipt(granted, false)
			note := s.holder(granted.keys[0], c).Note
			s.forbid(note != jobID, "the server lists the note %q, want the holder ID", note)
			first.quit()
			s.expectTokens(granted.keys[0], earlier.Token)

			second := s.start()
			repair.release() // a new lock would now get this key
			devices.lease = s.lease
			later := second.acquireAs(jobID, devices).expectReceipt(granted, true)
			s.forbid(later.Token <= earlier.Token, "the holder had the token %d, and has entered again with %d", earlier.Token, later.Token)

			// The caller names only one key of the lock. The other is then its own name.
			renewal := second.renewAs(jobID, 3*longLease, granted.names[1])
			renewal.expectReceipt(pool{[]string{granted.keys[0], granted.names[1]}, granted.keys}, false)
			left := s.holder(granted.keys[0], renewal).RemainingS
			s.forbid(left < 2*longLease.Seconds(), "after a renewal for %v, the lease has %.0f s left", 3*longLease, left)

			s.expect(second.acquireAs(otherJobID, ask{keys: granted.names, once: true}).expectRefusal(), "held")
			s.expect(second.renewAs(otherJobID, longLease, p.names...).expectRefusal(), "lost")
			second.releaseAs(otherJobID, p.names...).expectReleased(false)
			s.expectTokens(granted.keys[0], later.Token)

			second.releaseAs(jobID, p.names...).expectReleased(true)
			s.expectTokens(granted.keys[1])
			second.releaseAs(jobID, p.names...).expectReleased(false)
			s.expect(second.renewAs(jobID, longLease, p.names...).expectRefusal(), "lost")

			keepOnePlace(second)
			sendLongestRequest(second)
		}},
	{name: "rights and the limit on leases apply, and another secret's ID is another holder", needs: needs(hasHolderIDs, hasPools), only: standalone,
		play: func(s *scene) {
			const limit = 20 * time.Second
			restart := s.ownRestartableServer()
			strangersToken := s.actAs(jobID, limitedKey)
			restart("--max-lease", limit.String(), "--rights-file", s.useLimitedSecret())
			a := s.start()
			s.expect(a.acquireAs(jobID, ask{keys: []string{limitedKey}, lease: limit, once: true}).expectRefusal(), "held")
			s.expect(a.renewAs(jobID, limit, limitedKey).expectRefusal(), "lost")
			a.releaseAs(jobID, limitedKey).expectReleased(false)
			s.expectTokens(limitedKey, strangersToken)

			// None of these refusals shows that a key is held, or that the ID holds nothing.
			free := limitedKey + "-free"
			partlyForbidden := ask{keys: []string{free, s.key}, take: new(1), lease: limit}
			s.expect(a.call(partlyForbidden).expectRefusal(), "other")
			s.expect(a.acquireAs(jobID, partlyForbidden).expectRefusal(), "other")
			s.expect(a.renewAs(jobID, limit, partlyForbidden.keys...).expectRefusal(), "other")
			s.expect(a.releaseAs(jobID, partlyForbidden.keys...).expectRefusal(), "other")
			expectLimitNamed(s, a.acquireAs(jobID, ask{keys: []string{free}, lease: longLease}).expectRefusal(), limit, "other")
			expectLimitNamed(s, a.renewAs(jobID, longLease, free).expectRefusal(), limit, "other")
			s.expectTokens(free)
		}},
	{name: "after an outage, holders keep their locks, and a job enters again when the waiting period ends", only: standalone,
		needs: needs(hasHolderIDs, canCancel, lockProtocol), play: enterAgainAfterAnOutage},
}

// sendLongestRequest enters again with the largest pool, and with an ID that a client must cut and clean to make a note of it.
func sendLongestRequest(a *adapter) {
	s := a.scene
	id := "-\n" + strings.Repeat("\U0001F512", proto.KeyMaxBytes)
	largest := s.largestPool()
	s.actAs(id, largest.keys[1])
	a.acquireAs(id, ask{keys: largest.names, take: new(1), lease: longLease}).expectReceipt(largest.part(1, 2), true)
}

// keepOnePlace checks that a holder that enters a semaphore again stays in its place, although a lower one is free.
func keepOnePlace(a *adapter) {
	const note = "reboot of web-3"
	s := a.scene
	semaphore := ask{limit: 3, lease: longLease, note: note}
	expectPlace := func(c *call, want int) *call {
		got := c.awaitReceipt().Place
		s.forbid(got == nil || *got != want, "the receipt does not have the place %d", want)
		return c
	}
	expectPlace(a.acquireAs(otherJobID, semaphore), 0)
	expectPlace(a.acquireAs(jobID, semaphore), 1)
	a.releaseAs(otherJobID, s.key).expectReleased(true)
	again := expectPlace(a.acquireAs(jobID, semaphore), 1)
	expectPlace(a.renewAs(jobID, longLease, s.key), 1)
	s.expectTokens(s.key, again.token)
	listed := s.holder(s.key, again).Note
	s.forbid(listed != note, "the server lists the note %q, want %q", listed, note)
}

// receiptDelay is how late the answers are in aReceiptIsTrue. No client gives up on them that soon.
const receiptDelay = time.Second

var aReceiptIsTrue = []scenario{
	{name: "it allows for drift, slow answers and a wait, and nothing renews it", needs: needs(hasHolderIDs), play: func(s *scene) {
		a := s.start()
		key := func(name string) []string { return []string{s.key + "-" + name} }
		expectAtMost := func(c *call, most time.Duration) time.Duration {
			left := c.awaitReceipt().remaining()
			s.forbid(left > most, "the receipt has %v left, but only %v are certain", left, most)
			return left
		}
		// Two clocks drift by 0.1% each. An allowance for only one of them is too little.
		const day, drift = 24 * time.Hour, 24 * time.Hour / 1000
		expectAtMost(a.acquireAs(jobID, ask{keys: key("drift"), lease: day}), day-drift*3/2)
		expectAtMost(a.renewAs(jobID, day, key("drift")...), day-drift*3/2)

		s.setRule(func(f proxy.Frame) proxy.Action {
			if f.Kind == proxy.Granted || f.Kind == proxy.Renewed {
				return proxy.Action{Delay: receiptDelay}
			}
			return proxy.Action{}
		})
		// The drift in this lease is far less than the delay, and a tenth of it is far more.
		const lease = 2 * time.Minute
		expectAtMost(a.acquireAs(jobID, ask{keys: key("slow"), lease: lease}), lease-receiptDelay)
		expectAtMost(a.renewAs(jobID, lease, key("slow")...), lease-receiptDelay)
		a.acquireAs(jobID, ask{keys: key("too-slow"), lease: receiptDelay / 2, once: true}).expectRefusal()

		before := s.take(s.key)
		waiter := a.acquireAs(jobID, ask{lease: 3 * s.lease})
		s.awaitWaiters(s.key, 1)
		s.letPass(waiter.lease / 2)
		before.release()
		left := expectAtMost(waiter, waiter.lease-receiptDelay)
		s.require(left > waiter.lease/2, "after a wait, the receipt has only %v of %v left", left, waiter.lease)

		returned := time.Now()
		r := s.queueRival(s.key)
		s.cutAll() // a handle would be renewed at once
		expectKeptFor(s, r, s.awaitFrameFor(s.key, proxy.Renewed).At.Add(receiptDelay), left)
		for _, f := range s.framesFor(s.key, proxy.Renew, proxy.RenewByID) {
			s.require(f.At.Before(returned), "the client has renewed a receipt")
		}
	}},
	{name: "a grant that has ended on its way is no receipt, and the call does not ask again", needs: needs(hasHolderIDs, lockProtocol),
		play: func(s *scene) {
			limit := min(4*s.lease, 59*time.Second) // errors may name a longer one in minutes
			s.announceLimit(limit)
			a := s.start()
			released := s.key + "-released"
			s.expect(delayGrant(a, released, limit, func(token uint64) { s.release(released, token) }).expectRefusal(), "lost")

			entered := s.key + "-entered"
			var laterToken uint64
			s.expect(delayGrant(a, entered, limit, func(uint64) { laterToken = s.actAs(jobID, entered) }).expectRefusal(), "lost")

			// A leader with a lower limit than the one that has granted the lock refuses its renewal as "not held" too.
			tooLong := s.key + "-too-long"
			c := delayGrant(a, tooLong, limit+time.Second, func(token uint64) { s.release(tooLong, token) })
			expectLimitNamed(s, c.expectRefusal(), limit, "other")

			a.quit() // whatever it had yet to send has now been sent
			s.expectTokens(released)
			s.expectTokens(entered, laterToken)
		}},
}

// delayGrant starts an acquire whose grant arrives so late that the client must renew it. It calls meanwhile while that grant
// is under way.
func delayGrant(a *adapter, key string, lease time.Duration, meanwhile func(token uint64)) *call {
	s := a.scene
	arrives := make(chan struct{})
	s.setRule(proxy.First(proxy.Granted, proxy.Action{Until: arrives}))
	c := a.acquireAs(jobID, ask{keys: []string{key}, lease: lease})
	meanwhile(s.awaitFrameFor(key, proxy.Granted).Token)
	s.letPass(lease / 8)
	close(arrives)
	return c
}

var undoneWithoutHarm = []scenario{
	{name: "a cancelled or failed acquire leaves nothing, and ends no other call's lock", needs: needs(hasHolderIDs, canCancel, lockProtocol),
		play: func(s *scene) {
			a := s.start()
			s.take(s.key)
			waiter := a.acquireAs(jobID, ask{lease: longLease})
			s.awaitWaiters(s.key, 1)
			waiter.tell(command{Do: "cancel"})
			s.expectAmong(waiter.expectRefusal(), "cancelled")
			s.awaitWaiters(s.key, 0)

			alone, shared := s.key+"-unseen", s.key+"-unseen-shared"
			cancelBeforeTheGrantArrives(a, alone)
			s.expectTokens(alone)
			s.actAs(jobID, shared)
			token := cancelBeforeTheGrantArrives(a, shared)
			s.expectTokens(shared, token)

			renewing, renewingShared := s.key+"-renewing", s.key+"-renewing-shared"
			cancelWhileItRenews(a, renewing, func() {})
			s.expectTokens(renewing)
			token = cancelWhileItRenews(a, renewingShared, func() { s.renewAs(jobID, renewingShared) })
			s.expectTokens(renewingShared, token)

			failed := s.key + "-failed"
			s.setRule(proxy.Every(proxy.Granted, swallow))
			s.expectAmong(a.acquireAs(jobID, ask{keys: []string{failed}, lease: longLease, once: true}).expectRefusal(), "unavailable")
			s.take(failed)

			a.quit() // whatever it had yet to send has now been sent
			s.forbid(len(s.frames(proxy.Release))+len(s.frames(proxy.FindByID)) > 0, "the client has undone an acquire by a release")
		}},
}

// cancelBeforeTheGrantArrives lets the client see a grant that its caller no longer wants. It returns that
// grant's token once the server has answered the withdrawal.
func cancelBeforeTheGrantArrives(a *adapter, key string) (token uint64) {
	s, arrives := a.scene, make(chan struct{})
	s.setRule(proxy.First(proxy.Granted, proxy.Action{Until: arrives}))
	c := a.acquireAs(jobID, ask{keys: []string{key}, lease: longLease})
	granted := s.awaitFrameFor(key, proxy.Granted)
	c.tell(command{Do: "cancel"})
	s.awaitFrameFor(key, proxy.Withdraw)
	close(arrives)
	s.expectAmong(c.expectRefusal(), "cancelled")
	s.awaitFrameFor(key, proxy.Withdrawn)
	return granted.Token
}

// cancelWhileItRenews cancels a call that knows its token, and is making up for a slow grant. It calls meanwhile
// while that grant is under way. It returns the token once the server has answered what the client does about it.
func cancelWhileItRenews(a *adapter, key string, meanwhile func()) (token uint64) {
	s := a.scene
	c := delayGrant(a, key, 4*s.lease, func(granted uint64) {
		token = granted
		s.setRule(proxy.Every(proxy.Renew, swallow))
		meanwhile()
	})
	c.awaitAlive("a renewal by the token", func() bool { return len(s.framesFor(key, proxy.Renew)) > 0 })
	c.tell(command{Do: "cancel"})
	s.expectAmong(c.expectRefusal(), "cancelled")
	s.awaitFrameFor(key, proxy.Withdrawn, proxy.Released)
	return token
}

var noLateRelease = []scenario{
	{name: "a release whose answers are lost does not end the next lock", needs: needs(hasHolderIDs, lockProtocol), play: func(s *scene) {
		breaks := make(chan struct{})
		loseFound, loseReleased := proxy.First(proxy.Found, cut), proxy.First(proxy.Released, proxy.Action{Until: breaks, Fate: proxy.Cut})
		s.setRule(func(f proxy.Frame) proxy.Action {
			if f.Kind == proxy.Found {
				return loseFound(f)
			}
			return loseReleased(f)
		})
		a := s.start()
		s.actAs(jobID, s.key)
		release := a.releaseAs(jobID, s.key)
		release.awaitAlive("the release by the token", func() bool { return len(s.frames(proxy.Released)) > 0 })
		next := s.actAs(jobID, s.key)
		close(breaks)
		release.expectReleased(true)
		a.quit()
		s.expectTokens(s.key, next)
	}},
}

var supersededIsFinal = []scenario{
	{name: "a later call or a release ends a wait, and a conflict changes nothing", needs: needs(hasHolderIDs, hasKeySets, hasLimit),
		play: func(s *scene) {
			a, before := s.start(), s.take(s.key)
			earlier := a.acquireAs(jobID, ask{wait: longLease, lease: longLease})
			s.awaitWaiters(s.key, 1)
			s.challenge(s.key, longLease)
			s.awaitWaiters(s.key, 2)
			s.expect(a.acquireAs(jobID, ask{once: true}).expectRefusal(), "held")
			later := a.acquireAs(jobID, ask{lease: longLease})
			earlier.expectFinal("superseded")
			before.release()
			token := later.awaitReceipt().Token // it has the position before the rival's

			closed := a.acquireAs(otherJobID, ask{lease: longLease})
			s.awaitWaiters(s.key, 2)
			a.releaseAs(otherJobID, s.key).expectReleased(false)
			closed.expectFinal("superseded")
			s.awaitWaiters(s.key, 1)

			both := []string{s.key, s.key + "-other"}
			a.acquireAs(jobID, ask{keys: both}).expectFinal("holder_conflict")
			a.acquireAs(jobID, ask{limit: 2, wait: longLease}).expectFinal("holder_conflict")
			otherToken := s.actAs(jobID, both[1])
			a.renewAs(jobID, longLease, both...).expectFinal("holder_conflict")
			a.releaseAs(jobID, both...).expectFinal("holder_conflict")
			s.expectTokens(s.key, token)
			s.expectTokens(both[1], otherToken)
		}},
}

// expectFinal waits for a call to fail with only this error. It does not wait for a client that keeps asking.
func (c *call) expectFinal(kind string) {
	const requestsMax = 20 // far more than the calls of the scenario
	s := c.scene
	c.awaitUntil("the call to fail", func() bool {
		requests := slices.Concat(s.frames(proxy.Acquire), s.frames(proxy.RenewByID), s.frames(proxy.FindByID))
		s.forbid(len(requests) > requestsMax, "the client retries after %q", kind)
		return c.has("ended")
	})
	s.expect(c.await("ended"), kind)
}
