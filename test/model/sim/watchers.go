package sim

import (
	"ticketing/proto"
)

// firstWatchNumber keeps the numbers of watches apart from those of inspects.
const firstWatchNumber = 1 << 61

// watchPatience is when a watcher gives up on an answer, as the Go client does.
const watchPatience = proto.WatchWaitMillis*millisecond + 3*second

// WatchParams describe the watchers of a run.
type WatchParams struct {
	// Pause is the mean time between an answer and the next watch; with 0, nobody watches.
	Pause Time
	// Max is the leader's limit on watches, or 0 for the default.
	Max int
}

func drawWatchers(r rng, p *Params) {
	p.Watches = WatchParams{Pause: oneOf(r, []Time{millisecond, 20 * millisecond, 500 * millisecond}), Max: oneOf(r, []int{0, 0, 0, 2})}
}

// watcher follows one key at a time, on the connection that carries its client's locks. Unlike our clients, it also
// tells a new connection what it has seen, so a deposed leader gets watches that know more than it does.
type watcher struct {
	c      *client
	key    string
	seen   proto.Seen
	number uint64   // of its last watch
	openOn *session // where that is unanswered, or nil
	sentAt Time
}

// tick sends the next watch if none is open, and gives up on a connection that does not answer.
func (w *watcher) tick() {
	c, sim := w.c, w.c.sim
	sim.after(sim.watchRand.span(50*millisecond, 150*millisecond), w.tick)
	sim.checks.watched.keepsUp(w)
	if s := c.session; w.openOn == s && s.up && !c.suspended && sim.now > w.sentAt+watchPatience {
		c.leaveIf(s)
	}
	w.send()
}

func (w *watcher) send() {
	c, sim, s := w.c, w.c.sim, w.c.session
	if w.openOn == s || !s.up || !s.stamps || c.suspended {
		return
	}
	if w.key == "" || sim.watchRand.chance(0.05) {
		w.key, w.seen = sim.keys.keys[sim.watchRand.IntN(sim.params.Client.Keys)].name, proto.Seen{State: proto.ObstacleUnseen}
		sim.checks.watched.forget(w)
	}
	w.number, w.openOn, w.sentAt = max(w.number+1, firstWatchNumber), s, sim.now
	sim.checks.watched.sent(w)
	c.trace("send", "a watch of %v to %v, having seen %+v", keyList{w.key}, s.host, w.seen)
	s.send(proto.AppendWatch(nil, proto.WatchRequest{Number: w.number, Seen: w.seen, Key: []byte(w.key)}))
}

// answered takes an F frame. It ignores one from a connection that the client has left.
func (w *watcher) answered(s *session, frame []byte) {
	if s != w.openOn {
		return
	}
	var r proto.Reply
	var found proto.Inspection
	proto.ParseWatchReply(frame, &r, &found, nil)
	sim := w.c.sim
	if r.Owner != w.number || string(r.Text) != w.key {
		checkProtocol.failf("%v answered a watch that c%d has not sent: %q", s.host, w.c.id, frame)
	}
	w.openOn = nil
	if found.Obstacle == proto.ObstacleBusy {
		sim.checks.watched.refused(s)
		return
	}
	got := keyState{proto.Seen{State: found.Obstacle, Holders: found.Holders, Token: r.Token}, string(found.Address), string(found.Note)}
	w.c.trace("got", "%+v for its watch of %v", got, keyList{w.key})
	sim.trace.mix(uint64(sim.now) ^ got.Token)
	sim.checks.watched.told(w, s, got)
	w.seen = got.Seen
	sim.after(sim.watchRand.around(sim.params.Watches.Pause), w.send)
}
