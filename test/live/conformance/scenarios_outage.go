package main

import (
	"regexp"
	"strings"
	"time"

	"ticketing/test/live/conformance/internal/proxy"
)

// The waiting period that follows an outage. Unlike in that of a new server, keys have holders.

var namesOutage = regexp.MustCompile(`the servers are in a waiting period after an outage, and grant no lock for another \d`)

// outage stops the server of ownRestartableServer for so long that it comes back in a waiting period, and returns that period.
func (s *scene) outage(restart func(flags ...string)) (period time.Duration) {
	period = min(3*s.lease, 30*time.Second) // no outage is followed by a longer one
	s.must(s.servers.alone.Kill())
	s.letPass(period * 5 / 6)
	restart("--grant-after", period.String())
	return period
}

// expectWaitingPeriod waits for the end of a call that the period after an outage must refuse.
func (c *call) expectWaitingPeriod() {
	s, end := c.scene, c.expectRefusal()
	s.expect(end, "unavailable")
	s.require(namesOutage.MatchString(end.Message), "the error does not say why, and for how long: %s", end.Message)
	s.forbid(strings.Contains(end.Message, "outcome unknown"), "the server has answered, but the error says: %s", end.Message)
}

func enterAgainAfterAnOutage(s *scene) {
	restart := s.ownRestartableServer()
	patient, hasty, cancelled := s.key+"-patient", s.key+"-hasty", s.key+"-cancelled"
	tokens := map[string]uint64{}
	for _, key := range []string{patient, hasty, cancelled} {
		tokens[key] = s.actAs(jobID, key)
	}
	a := s.start()
	holder := a.hold(ask{lease: longLease})
	before := time.Now()
	period := s.outage(restart)

	leaving := a.acquireAs(jobID, ask{keys: []string{cancelled}, lease: longLease}) // with threads, only the first call can be interrupted
	entering := a.acquireAs(jobID, ask{keys: []string{patient}, lease: longLease})
	renewal := a.renewAs(jobID, longLease, hasty)
	s.awaitFrameFor(cancelled, proxy.Refused)
	leaving.tell(command{Do: "cancel"})
	s.awaitFrameFor(patient, proxy.Refused)
	renewal.awaitReceipt()
	holder.awaitRenewal("a renewal after the outage", func(f frame) bool { return f.At.After(before) })
	// This also shows that all of the above has happened within the period.
	a.acquireAs(jobID, ask{keys: []string{hasty}, lease: longLease, wait: 100 * time.Millisecond}).expectWaitingPeriod()
	s.expectAmong(leaving.expectRefusal(), "cancelled")
	r := s.queueRival(s.key)

	got := entering.awaitReceipt()
	s.require(got.EnteredAgain && got.Token > tokens[patient], "the job had the token %d, and now has %+v", tokens[patient], got)
	asked := len(s.framesFor(patient, proxy.Acquire))
	s.require(asked <= int(period/time.Second), "the job has asked %d times in %v", asked, period)
	s.expectTokens(hasty, tokens[hasty])
	s.expectTokens(cancelled, tokens[cancelled])
	holder.handOver(r)
}

func inspectAfterAnOutage(s *scene) {
	restart := s.ownRestartableServer()
	s.take(s.key)
	a := s.start()
	s.outage(restart)
	held := a.answer(inspect(s.key))
	s.expect(held)
	s.require(held.Holders == 1, "an inspect finds %d holders, want 1", held.Holders)
	a.request(inspect(s.key + "-free")).expectWaitingPeriod()
}
