package sim

import (
	"fmt"
	"io"
	"math"

	"ticketing/consensus"
)

// World is one simulated cluster with its clients, and all that befalls it.
type World struct {
	queue
	seed     uint64
	params   Params
	hosts    []*host
	clients  []*client
	sessions int   // ever made
	stores   int   // ever made
	twin     *host // a second process of a member; nil: there is none
	keys     keyring
	lastSet  *hold // that was granted; nil: none yet
	network  network
	history  []*op
	requests int
	checks   checks
	trace    trace

	netRand, diskRand, clockRand, clientRand, hostRand, harmRand, wire3Rand stream

	// faulty: the world may do harm.
	faulty bool
	// shortUntil: whoever begins to lead before then does not get far.
	shortUntil Time
	revenant   *revenant // the last, nil: none yet
	// closing: clients begin nothing new.
	closing bool
	wall    []int64 // microseconds of each host's wall clock at time 0
}

// Options choose what Run shows and leaves out.
type Options struct {
	// Trace gets a line for each thing that happens; nil: none.
	Trace io.Writer
	// Members takes the place of what the seed would draw, if not 0: 1, 3 or 5.
	Members int
	// Keep decides which faults of the schedule happen, by index; nil: all.
	Keep func(i int) bool

	params func(*Params) // changes what was drawn
	watch  func(*World)  // is called after each fault
}

// Result is what became of a world.
type Result struct {
	Seed      uint64
	Hash      uint64 // of the trace
	Simulated Time
	Members   int
	Requests  int
	Faults    int // that happened
	// Violation is what safety promise was broken, Stuck what did not come
	// to rest after healing, Unjudged why the clients' history has no verdict.
	// All empty: all is well.
	Violation string
	Stuck     string
	Unjudged  string
	Stats     Stats
}

// Failed reports whether something is wrong.
func (r *Result) Failed() bool { return r.Violation != "" || r.Stuck != "" || r.Unjudged != "" }

// Run lives through the world of a seed.
func Run(seed uint64, opt Options) (res Result) {
	w := newWorld(seed, opt)
	defer func() {
		if r := recover(); r != nil {
			v, ok := r.(violation)
			if !ok {
				v = violation(fmt.Sprintf("panic: %v", r))
				w.checks.stack(v)
			}
			w.trace.line(w.now, "--", "WRONG", "%s", v)
			res.Violation = string(v)
		}
		res.Seed, res.Hash, res.Simulated = seed, w.trace.hash, w.now
		res.Members, res.Requests = len(w.hosts), w.requests
		res.Stats = w.checks.stats
		w.close()
	}()
	for i, f := range w.schedule() {
		if opt.Keep == nil || opt.Keep(i) {
			res.Faults++
			w.at(f.at, func() {
				w.inflict(f)
				if opt.watch != nil {
					opt.watch(w)
				}
			})
		}
	}
	res.Stuck = w.live()
	if res.Stuck == "" {
		res.Unjudged = w.checks.finally()
	}
	return res
}

// paramsOf draws what the world of a seed is like.
func paramsOf(seed uint64, opt *Options) Params {
	p := draw(seed)
	if opt.Members != 0 {
		p.Members = opt.Members
	}
	if opt.params != nil {
		opt.params(&p)
	}
	return p
}

func newWorld(seed uint64, opt Options) *World {
	w := &World{
		seed:       seed,
		params:     paramsOf(seed, &opt),
		netRand:    newStream(seed, streamNetwork),
		diskRand:   newStream(seed, streamDisk),
		clockRand:  newStream(seed, streamClock),
		clientRand: newStream(seed, streamClients),
		hostRand:   newStream(seed, streamHost),
		harmRand:   newStream(seed, streamHarm),
		wire3Rand:  newStream(seed, streamWire3),
		faulty:     true,
		trace:      trace{out: opt.Trace, hash: seed},
	}
	p := &w.params
	w.keys = newKeyring(p.Client.Keys, p.Client.KeyLife)
	w.network.w = w
	w.checks.w = w
	w.trace.line(0, "--", "world", "%+v", *p)
	for i := range p.Members {
		w.addHost(consensus.NodeID(i + 1))
	}
	for i := range p.Client.Count {
		w.clients = append(w.clients, &client{
			w: w, id: i + 1, target: i, rate: w.drawRate(), three: w.wire3Rand.chance(p.Client.Wire3),
		})
	}
	return w
}

func (w *World) schedule() []fault { return schedule(w.seed, &w.params) }

// drawRate draws the rate of a clock.
func (w *World) drawRate() float64 { return 1 + w.params.Drift*(2*w.clockRand.Float64()-1) }

func (w *World) addHost(id consensus.NodeID) {
	h := &host{w: w, id: id, name: fmt.Sprintf("n%d", id), disk: newDisk(w.params.RealStore, w.seed)}
	h.place = len(w.hosts)
	if w.params.Members > 1 {
		h.store = w.newStore()
	}
	w.checks.members.founded(h)
	h.clock = clock{
		base: consensus.Mono(w.clockRand.span(second, 1_000_000*second)),
		rate: w.drawRate(),
	}
	w.hosts = append(w.hosts, h)
	w.wall = append(w.wall, int64(w.clockRand.span(0, 1_000_000*second)))
}

// wallMicros is what the host's wall clock shows: it may jump at will.
func (w *World) wallMicros(h *host) uint64 {
	if w.clockRand.chance(0.2) {
		w.wall[h.id-1] = int64(w.clockRand.span(0, 1_000_000*second))
	}
	return uint64(w.wall[h.id-1]) + uint64(w.now/microsecond)
}

// calmMost times the time with faults is how long the requests may take that a
// world is to have: eight clients that want one key, and forget to give it
// back, make three in a second.
const calmMost = 30

// live is the phases of a world: faults, calm, rest. It says what has not come
// to rest, "" if all has.
func (w *World) live() (stuck string) {
	for _, h := range w.hosts {
		w.after(w.hostRand.span(0, 100*millisecond), h.restart)
	}
	for _, c := range w.clients {
		c.start()
	}
	w.until(w.params.Duration)
	w.heal()
	if !w.leaveCore() {
		w.rollingRestart()
	}
	end := w.params.Duration + w.params.Calm
	w.until(end)
	for w.requests < w.params.Requests {
		if end > calmMost*w.params.Duration {
			return fmt.Sprintf("only %d requests have been made in all this time", w.requests)
		}
		end += second
		w.until(end)
	}
	w.closing = true
	w.comeBack()
	return w.rest(end)
}

// rest waits for everything to come to rest: for as long as that may take, and
// again so long for as long as the last of the members gets on, so that slow is not
// taken for stuck. It says what has not come to rest, "" if all has.
func (w *World) rest(end Time) (stuck string) {
	for range restsMax {
		before := w.leastApplied()
		end += w.params.Rest
		w.until(end)
		if stuck = eventuallyAtRest(w); stuck == "" || w.leastApplied() == before {
			return stuck
		}
	}
	return stuck
}

// leastApplied is how far the last of the members that run has come.
func (w *World) leastApplied() consensus.Slot {
	least := consensus.Slot(math.MaxUint64)
	for _, h := range w.hosts {
		if h.node != nil {
			least = min(least, h.node.Status().Consensus.Applied)
		}
	}
	return least
}

func (w *World) until(t Time) {
	for w.step(t) {
	}
	w.now = t
}

// heal ends all faults and runs what is down.
func (w *World) heal() {
	w.trace.line(w.now, "--", "heal", "")
	w.faulty = false
	w.shortUntil, w.revenant = 0, nil
	w.network.heal()
	w.endTwin()
	for _, h := range w.hosts {
		h.rightDisk()
		h.resume()
		h.healDisk()
		h.restart()
	}
	for _, c := range w.clients {
		c.resume()
		c.session.quicken()
	}
}

// leaveCore takes as many members away as the cluster can bear, if the world is
// one in which they stay away, and reports whether it did: the others must do
// without them.
func (w *World) leaveCore() bool {
	if !w.params.Core || !w.bearsLoss(w.hosts[0]) {
		return false
	}
	first := w.hostRand.IntN(len(w.hosts))
	for i := range (len(w.hosts) - 1) / 2 {
		h := w.hosts[(first+i)%len(w.hosts)]
		h.away = true
		h.crash("killed, and stays away")
	}
	w.checks.stats.Cores++
	return true
}

func (w *World) comeBack() {
	for _, h := range w.hosts {
		h.away = false
		h.restart()
	}
}

// rollingRestart restarts one process after the other, once all is well again,
// as an operator does to bring in another version or other settings.
func (w *World) rollingRestart() {
	if !w.params.Rolling {
		return
	}
	for i, h := range w.hosts {
		w.after(settling+Time(i)*rollingPause, h.stop)
	}
}

// rollingPause is how long an operator waits between two restarts.
const rollingPause = 2 * second

// close gives back what a world holds outside its own memory.
func (w *World) close() {
	for _, h := range w.hosts {
		h.disk.close()
	}
}
