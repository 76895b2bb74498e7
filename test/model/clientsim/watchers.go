package clientsim

import (
	"math/rand/v2"
	"slices"
	"time"

	"ticketing/client"
	"ticketing/lock"
)

// This file has the users that watch a shared key, and judges what they are told.

// drawWatchers gives some runs a watcher on each of some clients. One may share its connection with holders, or be alone.
func (p *Plan) drawWatchers(r *rand.Rand) {
	if r.IntN(4) > 0 {
		return
	}
	for i := range clientCount {
		if r.IntN(3) > 0 {
			p.users = append(p.users, user{number: len(p.users) + 1, client: clientMachine(i), role: watcher, seed: r.Uint64(), begins: 1500 * millisecond})
		}
	}
}

// sight is a state of a key, as far as the judge compares it.
type sight struct {
	token uint64 // 0 if it is free
	note  string
}

// watch is one call of Watch.
type watch struct {
	*call
	trail     []sight // the states that its key has had since it began
	reached   int     // the first of them that it may still be told
	changedAt time.Duration

	told   *sight // nil before the first state, and while contact is lost
	toldAt time.Duration
	isLate bool // there is a finding about that
}

// watch follows a key until the process ends.
func (u user) watch(p *process) {
	w := &watch{call: &call{name: u.name(), user: u, process: p, keys: sharedKeys[u.seed%3/2:][:1]}}
	p.sleep(u.begins-p.host.w.now(), nil)
	p.report(func(j *judge) {
		w.trail, w.changedAt = []sight{j.sightOf(w.keys[0])}, j.w.now()
		j.watches = append(j.watches, w)
	})
	for state, err := range p.client.Watch(p.ctx, w.keys[0]) {
		p.report(func(j *judge) {
			if err == nil {
				j.tells(w, state)
			} else if p.ctx.Err() == nil {
				j.violate(watcherKeepsUp, w.call, "%v ends: %v", w, err)
			}
		})
	}
}

func (j *judge) sightOf(key string) (s sight) {
	j.replay.Holders(key, func(h *lock.LockInfo) bool {
		s = sight{h.Token, h.Note}
		return true
	})
	return s
}

// extendTrails is called after each step of the table.
func (j *judge) extendTrails() {
	for _, w := range j.watches {
		if now := j.sightOf(w.keys[0]); now != w.trail[len(w.trail)-1] {
			w.trail, w.changedAt = append(w.trail, now), j.w.now()
		}
	}
}

func (j *judge) tells(w *watch, state client.KeyState) {
	w.told, w.toldAt, w.isLate = nil, j.w.now(), false
	if state.ContactLost != nil {
		j.note(w.call, "has lost contact: %v", state.ContactLost)
		return
	}
	w.told = new(sight)
	if h := state.Holder; h != nil {
		*w.told = sight{h.Token, h.Note}
	}
	j.note(w.call, "sees token %d at %s", w.told.token, w.keys[0])
	switch i := slices.Index(w.trail[w.reached:], *w.told); {
	case i >= 0:
		w.reached += i
	case slices.Contains(w.trail, *w.told):
		j.violate(watcherMovesOn, w.call, "%v goes back to %+v after %+v", w, *w.told, w.trail[w.reached])
	default:
		j.violate(watcherSeesTruth, w.call, "%v sees %+v, which %s has not had", w, *w.told, w.keys[0])
	}
}

// judgeWatch looks for a watcher that is not at the present state.
func (j *judge) judgeWatch(w *watch) {
	present := w.trail[len(w.trail)-1]
	if w.isLate || w.process.ctx.Err() != nil || w.told != nil && *w.told == present {
		return
	}
	ways, now := j.waysOf(w.user.client), j.w.now()
	switch {
	case w.told != nil && now-max(w.changedAt, w.toldAt) > trustBound:
		j.violate(watcherIsWarned, w.call, "%v still trusts %+v, %v after the key became %+v", w, *w.told, (now - w.changedAt).Round(millisecond), present)
	case now-max(ways.steadySince(), ways.noneUntil) > j.w.plan.watchBound() && now-w.changedAt > j.w.plan.answerBound():
		j.violate(watcherKeepsUp, w.call, "%v has not seen %+v after %v", w, present, (now - w.changedAt).Round(millisecond))
	default:
		return
	}
	w.isLate = true
}
