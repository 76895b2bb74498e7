package main

import (
	"strings"

	"ticketing/test/live/conformance/internal/proxy"
)

// The rules about what a client tells the users of pools and holder IDs.

// These are parts of the messages that all clients share.
const (
	unknownOutcome = "outcome unknown"
	mistypedPool   = "pool may be mistyped"
	mistypedID     = "holder ID may be mistyped"
)

var leavingNothingInSilence = []scenario{
	{name: "errors say when the ID may still hold the lock", needs: needs(hasHolderIDs, lockProtocol), play: func(s *scene) {
		expectError := func(a *adapter, kind string, isUnknown bool) {
			end := a.acquireAs(jobID, ask{lease: longLease, once: true}).expectRefusal()
			s.expectAmong(end, kind)
			s.require(strings.Contains(end.Message, unknownOutcome) == isUnknown, "the error is %q, want %q in it: %v", end.Message, unknownOutcome, isUnknown)
		}
		a, unconnected := s.start(), s.start()
		before := s.take(s.key)
		expectError(a, "held", false)
		notFound := a.renewAs(jobID, longLease, s.key).expectRefusal()
		s.require(strings.Contains(notFound.Message, "another secret"), "the error of a renewal does not name the secret as a possible cause")
		before.release()
		s.setRule(loseGrantsAndWithdrawals)
		expectError(a, "unavailable", true)
		s.proxy.Close()
		expectError(unconnected, "unavailable", false)
	}},
	{name: "a cancelled acquire logs it, unless its withdrawal is confirmed", needs: needs(hasHolderIDs, canCancel, lockProtocol), play: func(s *scene) {
		confirmed := s.start()
		cancelBeforeTheGrantArrives(confirmed, s.key+"-confirmed")
		confirmed.quit()
		confirmed.expectWarnings(unknownOutcome, 0)

		a := s.start()
		s.setRule(loseGrantsAndWithdrawals)
		c := a.acquireAs(jobID, ask{lease: longLease})
		granted := s.awaitFrameFor(s.key, proxy.Granted)
		c.tell(command{Do: "cancel"})
		s.expectAmong(c.expectRefusal(), "cancelled")
		a.quit()
		s.expectTokens(s.key, granted.Token)
		a.expectWarnings(unknownOutcome, 1)
	}},
}

func loseGrantsAndWithdrawals(f proxy.Frame) proxy.Action {
	if f.Kind == proxy.Granted || f.Kind == proxy.Withdraw {
		return swallow
	}
	return proxy.Action{}
}

var warningOfTypos = []scenario{
	{name: "an acquire keeps its meaning, and the note shows the ID", needs: needs(hasPools, hasHolderIDs, hasNote, hasDefaultLog), play: func(s *scene) {
		s.env["CONFORMANCE_DEFAULT_LOG"] = "1"
		a := s.start()
		list := []string{s.key + "/0," + s.key + "/1"}
		a.hold(ask{keys: s.newPool("host").names, take: new(1), lease: longLease}).succeed()
		a.hold(ask{keys: list, lease: longLease}).succeed()
		a.acquireAs(jobID, ask{keys: list, lease: longLease}).awaitReceipt()
		a.releaseAs(jobID, list...).expectReleased(true)
		a.expectWarnings("mistyped", 0)

		a.call(ask{keys: list, take: new(1), lease: longLease}).awaitDevices(pool{list, list}).succeed()
		a.expectWarnings(mistypedPool, 1)
		c := a.acquireAs(jobID+"\r", ask{lease: longLease})
		c.awaitReceipt()
		a.expectWarnings(mistypedID, 1)
		a.releaseAs(jobID, s.key).expectReleased(false)
		note := s.holder(s.key, c).Note
		s.forbid(note != jobID+`\r`, "the server lists the note %q, which hides the ID's carriage return", note)
	}},
	{name: "each call with an ID warns, and a client only once", needs: needs(hasPools, hasHolderIDs), play: func(s *scene) {
		const id = "\ufeff" + jobID
		pattern := s.key + "/*"
		for _, begin := range []func(*adapter) *call{
			func(a *adapter) *call { return a.renewAs(id, longLease, pattern) },
			func(a *adapter) *call { return a.releaseAs(id, pattern) },
			func(a *adapter) *call {
				return a.acquireAs(id, ask{keys: []string{pattern}, take: new(1), lease: longLease})
			},
		} {
			a := s.start()
			begin(a).await("ended")
			if s.client.cannot[string(livesLong)] == "" {
				begin(a).await("ended")
			}
			a.quit()
			a.expectWarnings(mistypedPool, 1)
			a.expectWarnings(mistypedID, 1)
		}
	}},
}

// expectWarnings checks how many lines of the client's log have this text.
func (a *adapter) expectWarnings(text string, want int) {
	a.scene.await("the warning "+text, func() bool { return len(a.said(text)) >= want })
	got := len(a.said(text))
	a.scene.require(got == want, "the client has logged %q %d times, want %d", text, got, want)
}
