package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// A schedule says what happens to the members of a played cluster, and when the application takes
// and releases locks meanwhile. A seed determines all of it.

// troubleTime is for how long a schedule goes on drawing trouble.
const troubleTime = 35 * time.Second

// scheduleLeases are long enough for the clients' fixed timers to leave something to demand.
var scheduleLeases = []time.Duration{9 * time.Second, 15 * time.Second, 30 * time.Second}

type schedule struct {
	phases []phase // the last is calm, has no length, and lasts for ever
	uses   []use
}

// use is a call for a key of its own, which nobody else holds.
type use struct {
	call, finish time.Duration // since the start of the schedule
	lease        time.Duration
	once         bool // otherwise it waits without limit
}

// starts returns the time at which each phase begins.
func (s schedule) starts() (starts []time.Duration) {
	var at time.Duration
	for _, p := range s.phases {
		starts, at = append(starts, at), at+p.length
	}
	return starts
}

// length returns when the last trouble ends.
func (s schedule) length() (total time.Duration) {
	for _, p := range s.phases {
		total += p.length
	}
	return total
}

// drawing is a schedule in the making.
type drawing struct {
	schedule
	random *rand.Rand
	leader int
}

func drawSchedule(seed uint64) schedule {
	d := &drawing{random: rand.New(rand.NewPCG(seed, 0))}
	d.leader = d.random.IntN(memberCount)
	troubles := []func(){d.breakConnections, d.outage, d.outage, d.slowLeader, d.slowNetwork, d.loseFollower, d.handOver, d.loseLeader}
	var onsets []time.Duration
	d.add(d.between(1, 4), member{})
	for d.length() < troubleTime {
		if len(onsets) > 0 && d.random.IntN(4) > 0 { // otherwise one trouble follows straight on another
			d.add(d.between(1, 12), member{})
		}
		onsets = append(onsets, d.length())
		pick(d, troubles...)()
	}
	d.add(0, member{})
	d.drawUses(onsets)
	return d.schedule
}

// drawUses puts most calls and finishes just after the onset of a trouble, where they are hardest.
func (d *drawing) drawUses(onsets []time.Duration) {
	moment := func() time.Duration {
		if d.random.IntN(3) == 0 {
			return d.between(0, d.length().Seconds())
		}
		return pick(d, onsets...) + d.between(0, 1)
	}
	// A holder shows its client the way to the leader, so some schedules have none that lasts.
	if d.random.IntN(4) > 0 {
		for _, lease := range scheduleLeases[1:] {
			d.uses = append(d.uses, use{finish: d.length(), lease: lease})
		}
	}
	d.uses = append(d.uses, use{finish: moment(), lease: slices.Max(scheduleLeases)})
	for range 4 {
		a, b := moment(), moment()
		d.uses = append(d.uses, use{call: min(a, b), finish: max(a, b), lease: pick(d, scheduleLeases...), once: d.random.IntN(3) == 0})
	}
}

func pick[T any](d *drawing, choices ...T) T { return choices[d.random.IntN(len(choices))] }

// between draws a time from a range of seconds.
func (d *drawing) between(low, high float64) time.Duration {
	return time.Duration((low + d.random.Float64()*(high-low)) * float64(time.Second)).Round(10 * time.Millisecond)
}

// add appends a phase in which these members are in a state, and the others are well.
func (d *drawing) add(length time.Duration, state member, members ...int) {
	p := phase{length: length, leader: d.leader}
	for _, m := range members {
		p.members[m] = state
	}
	d.phases = append(d.phases, p)
}

var allMembers = []int{0, 1, 2}

func (d *drawing) follower() int { return (d.leader + 1 + d.random.IntN(memberCount-1)) % memberCount }

func (d *drawing) absence() member { return member{condition: pick(d, down, silent, stalled)} }

// breakConnections is what a proxy does when it restarts, or a firewall when it forgets its connections.
func (d *drawing) breakConnections() {
	d.add(0, member{condition: pick(d, down, silent)}, pick(d, allMembers, []int{d.leader})...)
}

// outage is as often longer than a caller's six seconds as it is shorter.
func (d *drawing) outage() {
	d.add(pick(d, d.between(1, 6), d.between(6, 15)), d.absence(), allMembers...)
}

// slowLeader often outlasts what a holder has left of the longest lease.
func (d *drawing) slowLeader() {
	if d.random.IntN(3) == 0 {
		d.add(0, member{condition: down}, d.leader) // so that a handshake is slow too
	}
	d.add(pick(d, d.between(3, 10), d.between(22, 32)), member{latency: d.between(2.5, 4.5)}, d.leader)
}

func (d *drawing) slowNetwork() {
	d.add(d.between(3, 12), member{latency: d.between(0.1, 1.2)}, allMembers...)
}

func (d *drawing) loseFollower() { d.add(d.between(1, 8), d.absence(), d.follower()) }

// handOver is a planned change of leader, after which the old one may restart.
func (d *drawing) handOver() {
	old := d.leader
	d.leader = d.follower()
	d.add(d.between(0.05, 0.5), member{})
	if d.random.IntN(2) == 0 {
		d.add(d.between(1, 5), member{condition: down}, old)
	}
}

// loseLeader is a crash, a machine that vanishes, or a long pause. At first the others still name the old leader.
func (d *drawing) loseLeader() {
	old, next, gone := d.leader, d.follower(), d.absence()
	d.add(d.between(0.1, 2), gone, old)
	d.leader = noLeader
	d.add(d.between(0.1, 3), gone, old)
	d.leader = next
	d.add(d.between(1, 10), gone, old)
}

// String describes the phase for a transcript.
func (p phase) String() string {
	parts := []string{fmt.Sprint("member ", p.leader, " leads")}
	if p.leader == noLeader {
		parts[0] = "nobody leads"
	}
	for i, m := range p.members {
		if m.condition != up {
			parts = append(parts, fmt.Sprint(i, " is ", m.condition))
		} else if m.latency > 0 {
			parts = append(parts, fmt.Sprint(i, " answers after ", m.latency))
		}
	}
	return strings.Join(parts, ", ")
}
