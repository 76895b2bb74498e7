package main

import (
	"slices"
	"strings"
	"time"
	"unicode"

	"ticketing/test/live/conformance/internal/proxy"
)

// The rules about the time before the work starts.

// leaderAllowance is how much longer than its wait a call may take to get an answer.
const leaderAllowance = 6 * time.Second

var oneDeadline = []scenario{
	{name: "connecting and queueing share the wait", play: func(s *scene) {
		s.setRule(proxy.During(s.lease, proxy.Every(proxy.Connect, cut)))
		a := s.start()
		s.take(s.key)
		expectOneWait(a.call(ask{wait: 2 * s.lease}), 2*s.lease)
	}},
	{name: "a retry queues only for the rest of the wait", play: func(s *scene) {
		a := s.start()
		s.take(s.key)
		c := a.call(ask{wait: 2 * s.lease})
		s.awaitWaiters(s.key, 1)
		s.letPass(s.lease)
		s.cutAll()
		expectOneWait(c, 2*s.lease)
	}},
	{name: "gives up when no server answers", play: func(s *scene) {
		s.setRule(proxy.Outage)
		expectToGiveUp(s.start().call(ask{wait: time.Second}), time.Second)
	}},
	{name: "gives up when a single try is swallowed", play: func(s *scene) {
		s.setRule(proxy.Every(proxy.Acquire, swallow))
		expectToGiveUp(s.start().call(ask{once: true}), 0)
	}},
	{name: "the allowance is not renewed by each retry", play: func(s *scene) {
		s.setRule(proxy.Every(proxy.Acquire, proxy.Action{Delay: time.Second, Fate: proxy.Cut}))
		expectToGiveUp(s.start().call(ask{wait: time.Second}), time.Second)
	}},
	{name: "a single try waits for a slow answer", play: func(s *scene) {
		s.setRule(proxy.First(proxy.Granted, proxy.Action{Delay: leaderAllowance / 4}))
		s.start().hold(ask{once: true, lease: longLease}).succeed()
	}},
}

// began returns a time by which the client had begun the call: that of its first frame after
// the command. Counting from the command would blame the client for a slow start of a process.
func (c *call) began() time.Time {
	frames := find(c.scene.journal, func(f frame) bool { return f.FromClient && f.At.After(c.sent) })
	c.scene.require(len(frames) > 0, "the client sent nothing")
	return frames[0].At
}

// expectOneWait checks that no request of a call asks to queue beyond the call's wait.
func expectOneWait(c *call, wait time.Duration) {
	s := c.scene
	s.expect(c.expectRefusal(), "held")
	for _, f := range s.frames(proxy.Acquire) {
		beyond := f.At.Add(f.Wait).Sub(c.began().Add(wait))
		s.require(f.Wait == 0 || beyond < s.lease/2, "a request asked to queue until %v after the end of the caller's wait", beyond)
	}
}

func expectToGiveUp(c *call, wait time.Duration) {
	s := c.scene
	end := c.expectRefusal()
	s.expectAmong(end, "unavailable")
	took := end.at.Sub(c.began())
	s.require(took < wait+leaderAllowance+s.lease, "the call took %v, with a wait of %v", took, wait)
}

var nothingLeftBehind = []scenario{
	{name: "a cancelled acquire leaves the queue", needs: needs(canCancel), play: func(s *scene) {
		a := s.start()
		s.take(s.key)
		bystander := a.hold(ask{keys: []string{s.key + "-other"}, lease: longLease})
		c := a.call(ask{lease: longLease})
		s.awaitWaiters(s.key, 1)
		c.tell(command{Do: "cancel"})
		s.expectAmong(c.expectRefusal(), "cancelled")
		s.awaitWaiters(s.key, 0)
		bystander.succeed()
	}},
	{name: "a cancelled acquire gives back a grant that it never saw", needs: needs(canCancel), play: func(s *scene) {
		s.setRule(proxy.Every(proxy.Granted, swallow))
		c := s.start().call(ask{lease: longLease})
		s.awaitFrame(proxy.Granted)
		c.tell(command{Do: "cancel"})
		s.expectAmong(c.expectRefusal(), "cancelled")
		s.take(s.key)
	}},
	{name: "a killed waiter leaves the queue", play: func(s *scene) {
		a := s.start()
		s.take(s.key)
		a.call(ask{})
		s.awaitWaiters(s.key, 1)
		a.kill()
		s.awaitWaiters(s.key, 0)
	}},
	{name: "a killed waiter gets no key, uses up no token, and holds nobody up", needs: needs(lockProtocol), only: standalone, play: passKilledWaiter},
	{name: "a lost grant is replaced", play: func(s *scene) { loseGrant(s, ask{lease: longLease}) }},
	{name: "a lost grant is replaced in a single try", play: func(s *scene) { loseGrant(s, ask{lease: longLease, once: true}) }},
	{name: "a stuck try is discarded when its retry is granted", needs: needs(lockProtocol), only: standalone, play: func(s *scene) {
		s.setRule(proxy.First(proxy.Acquire, silence))
		c := s.start().call(ask{lease: longLease})
		expectFirstTryDiscarded(s, c.awaitWorking().at)
		c.succeed()
	}},
	{name: "a stuck try is discarded before its retry is refused", needs: needs(lockProtocol), only: standalone, play: func(s *scene) {
		s.take(s.key)
		stickFirstTry, delayRefusal := proxy.First(proxy.Acquire, silence), proxy.Every(proxy.Refused, proxy.Action{Delay: 2 * time.Second})
		s.setRule(func(f proxy.Frame) proxy.Action {
			if f.FromClient {
				return stickFirstTry(f)
			}
			return delayRefusal(f)
		})
		s.start().call(ask{once: true, lease: longLease}).expectRefusal()
		expectFirstTryDiscarded(s, s.awaitFrame(proxy.Refused).At)
	}},
}

// expectFirstTryDiscarded checks that a client has closed the connection of its first try by the time that the retry was decided.
// The client's system goes on sending the try until then, and it would take the key for nobody if it got through.
func expectFirstTryDiscarded(s *scene, decided time.Time) {
	stuck := s.awaitFrame(proxy.Acquire).Conn
	s.await("the client to close the connection of its first try", func() bool { return s.sawOn(stuck, proxy.Closed) })
	closed := find(s.journal, func(f frame) bool { return f.Kind == proxy.Closed && f.Conn == stuck })[0].At
	s.require(closed.Sub(decided) < s.lease/2, "the first try could still arrive %v after its retry was decided", closed.Sub(decided))
}

func loseGrant(s *scene, asked ask) {
	s.setRule(proxy.First(proxy.Granted, cut))
	c := s.start().hold(asked)
	s.holder(s.key, c)
	c.succeed()
	s.take(s.key)
}

var namesTheHolder = []scenario{
	{name: "after a single try", play: func(s *scene) {
		a, began := s.start(), time.Now()
		s.take(s.key)
		expectHolder(s, a.call(ask{once: true}).expectRefusal(), 0, began)
	}},
	{name: "after a wait", play: func(s *scene) {
		a, began := s.start(), time.Now()
		s.take(s.key)
		// Over HTTP, the server's figure can be a second old.
		expectHolder(s, a.call(ask{wait: 2500 * time.Millisecond}).expectRefusal(), time.Second, began)
	}},
	{name: "of the key that is in the way of a set", needs: needs(hasKeySets), play: func(s *scene) {
		a, began := s.start(), time.Now()
		s.take(s.key + "-b")
		expectHolder(s, a.call(ask{keys: []string{s.key + "-a", s.key + "-b"}, once: true}).expectRefusal(), 0, began)
	}},
	{name: "with an escaped key and note", needs: needs(lockProtocol, hasNote), play: func(s *scene) {
		const invisible = "\u2028\u202e" // a line separator, and an override that reverses what follows
		a, keys := s.start(), []string{s.key + "\x1b\x7f\u009b" + invisible}
		holder := a.hold(ask{keys: keys, lease: longLease, note: `backup" from elsewhere` + invisible})
		end := a.call(ask{keys: keys, once: true}).expectRefusal()
		s.expect(end, "held")
		unprintable := func(r rune) bool { return r != '\n' && !unicode.IsPrint(r) }
		s.forbid(strings.ContainsFunc(end.Message, unprintable), "the error has characters that cannot be printed: %q", end.Message)
		s.forbid(strings.Contains(end.Message, `"backup" from`), "the note ends its own quotation: %q", end.Message)
		s.require(strings.Contains(end.Message, "from elsewhere"), "the error's text does not name the holder: %q", end.Message)
		holder.succeed()
	}},
	{name: "but not beyond the caller's rights", only: standalone, play: func(s *scene) {
		s.limitRights()
		a := s.start()
		s.take(s.key)
		end := a.call(ask{once: true}).expectRefusal()
		s.forbid(strings.Contains(end.Message, rivalNote), "the error names the holder of a key that the caller may not see: %s", end.Message)
		s.require(!slices.Contains(end.Errors, "unavailable"), "the error blames the server: %s", end.Message)
	}},
}

// expectHolder checks an error about the rival, who has asked for the key after began.
func expectHolder(s *scene, end event, atLeast time.Duration, began time.Time) {
	s.expect(end, "held")
	s.require(end.Holder != nil && end.Holder.Note == rivalNote, "the error has the holder %+v, want the note %q", end.Holder, rivalNote)
	s.require(strings.Contains(end.Message, rivalNote), "the error's text does not name the holder: %s", end.Message)
	held, atMost := time.Duration(end.Holder.HeldMS)*time.Millisecond, end.at.Sub(began)+time.Second
	s.require(atLeast <= held && held <= atMost, "the error says that the key was held for %v, want %v to %v", held, atLeast, atMost)
}
