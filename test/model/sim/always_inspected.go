package sim

import (
	"bytes"
	"fmt"
	"slices"

	"ticketing/consensus"
	"ticketing/proto"
	"ticketing/test/model/history"
)

// firstInspectNumber keeps the numbers of inspects apart from all owners.
const firstInspectNumber = 1 << 62

// drawInspects lets the clients inspect keys. It also lifts the limit on a connection's
// requests, because they go on asking a server that does not answer.
func drawInspects(r rng, p *Params) {
	p.InspectEvery = r.span(50*millisecond, second)
	p.MaxInflight = []int{1 << 16}
}

// keepInspecting asks about one key after another, without waiting for the answers. So a leader that
// was paused or cut off finds inspects that were sent after its successor had changed the keys.
func (c *client) keepInspecting() {
	sim, r := c.sim, c.sim.inspectRand
	if most := sim.reduction.Requests; sim.closing || most != 0 && sim.requests >= most {
		return
	}
	if s := c.session; s.up && s.detailed && !s.wire3 && !c.suspended {
		o := &op{Op: history.Op{
			Kind: history.Inspect, Owner: firstInspectNumber + uint64(sim.requests), Key: sim.keys.use(r.IntN(sim.params.Client.Keys)),
		}}
		c.send(o)
		sim.checks.inspected.sent(o)
	}
	sim.after(r.around(sim.params.InspectEvery), c.keepInspecting)
}

// alwaysInspected checks that the answer to an inspect is what lockmodel has after an entry that
// the answering process has proposed since the request was sent. A request for the log time is an inspect too.
type alwaysInspected struct {
	open []*openInspect
}

type openInspect struct {
	*op
	right [][]byte // the frames that may answer it so far
}

func (a *alwaysInspected) sent(o *op) { a.open = append(a.open, &openInspect{op: o}) }

// replayed is called when the model has applied e.
func (a *alwaysInspected) replayed(sim *Simulation, e *consensus.Chosen) {
	a.open = slices.DeleteFunc(a.open, func(o *openInspect) bool { return !o.session.up && o.session.conn == nil })
	replay, proposed := &sim.checks.replay, sim.checks.clock.stampedAt[stampKey{e.Origin, e.Slot}]
	for _, o := range a.open {
		s := o.session
		if s.conn != nil && replay.session(uint64(s.conn.ID())) == s && proposed >= Time(o.Call) {
			o.right = append(o.right, o.answerNow(replay))
		}
	}
}

// answerNow returns the frame that answers o after the latest entry.
func (o *openInspect) answerNow(replay *alwaysReplay) []byte {
	if o.Kind == history.AskTime {
		return proto.AppendTime(nil, o.Owner, max(1, uint64(replay.entry.Now)))
	}
	found, waiters := replay.model.Inspect(o.Key)
	return proto.AppendInspected(nil, o.Owner, []byte(o.Key), &proto.Inspection{Refusal: refusalOnWire(&found), Waiters: uint32(waiters)})
}

// replied takes an answer to an inspect as it leaves the edge.
func (a *alwaysInspected) replied(s *session, f *reply) {
	i := slices.IndexFunc(a.open, func(o *openInspect) bool { return o.session == s && s.answers(o.op, f) })
	if i < 0 {
		checkInspects.failf("%v sent c%d the answer %v, which fits none of its open inspects", s.host, s.client.id, *f)
	}
	o := a.open[i]
	a.open = slices.Delete(a.open, i, i+1)
	if len(o.right) == 0 {
		checkInspects.failf("%v answered %v with %v, although no entry that it has proposed since was chosen", s.host, o.op, *f)
	}
	if !slices.ContainsFunc(o.right, func(frame []byte) bool { return bytes.Equal(frame, f.frame) }) {
		failure := checkInspects.failure("%v answered %v with %v, which none of its entries since then shows", s.host, o.op, *f)
		failure.detail("sent", "%s", describeInspection(f.frame))
		failure.detail("latest", "%s", describeInspection(o.right[len(o.right)-1]))
		panic(failure)
	}
	stats := &s.sim.checks.stats
	if o.Kind == history.AskTime {
		stats.TimesTold++
	} else if stats.Inspects++; f.Holders > 0 {
		stats.InspectsOfHeldKeys++
	}
}

func describeInspection(frame []byte) string {
	var i proto.Inspection
	var r proto.Reply
	proto.ParseStampReply(frame, &r, &i, new(proto.Receipt))
	if r.Op == proto.ReplyTime {
		return fmt.Sprint("log time ", r.Token)
	}
	return fmt.Sprintf("state %d, %d holders, %d waiters, held for %d ms, %d ms left, address %q, note %q",
		i.Obstacle, i.Holders, i.Waiters, i.HeldMillis, i.RemainingMillis, i.Address, i.Note)
}

// sentInspect reports whether s has carried an inspect with that number.
func (s *session) sentInspect(number uint64) bool {
	return s.request(func(o *op) bool { return o.inspects() && o.Owner == number }) != nil
}

// inspects reports whether o only reads, and so is in no entry.
func (o *op) inspects() bool { return o.Kind == history.Inspect || o.Kind == history.AskTime }
