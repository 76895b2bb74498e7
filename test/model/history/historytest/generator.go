package historytest

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sort"

	"ticketing/lock/lockmodel"
	"ticketing/test/model/history"
)

// generator makes the history of a server that keeps its promises: the rules
// written down in lockmodel, behind a network that is late. What its clients
// see must be explained, whatever they do.
type generator struct {
	rng    *rand.Rand
	model  *lockmodel.Model
	lazy   bool
	sets   bool  // there are four keys, and half of the acquires are of several
	limits []int // of a Q; nil: the older rules
	// stalls is when the server does nothing, and its time is paused.
	stalls []history.Interval

	now     int64
	plans   []plan
	open    map[uint64]*history.Op // by connection: one acquire at a time
	clients []int                  // the connection of each
	turns   []int                  // of each client: what it planned before is void
	conns   int
	replied map[int]int64 // by connection: when its last answer arrives
	ops     []*history.Op
}

// Nobodys is a token that is never granted.
const Nobodys = math.MaxUint64

type plan struct {
	at int64
	do func()
}

// Generate returns a history of two keys and six clients, 30 seconds of acquires
// and what follows from them, out of rng alone. Now and then a client leaves, and
// what it had asked for is never answered; now and then one that asks for a key
// sends something else behind, whose answer shows that it is queued. All is calm.
// lazy: the server is standalone.
func Generate(rng *rand.Rand, lazy bool) []history.Op {
	return (&generator{rng: rng, lazy: lazy}).run()
}

// GenerateSets returns a history as Generate does, of four keys, half of the
// acquires being of two or three of them. Now and then a release names one key of
// a set, or a keep does.
func GenerateSets(rng *rand.Rand, lazy bool) []history.Op {
	return (&generator{rng: rng, lazy: lazy, sets: true}).run()
}

// GenerateStalled returns a history as Generate does of a server that now and
// then does nothing for some seconds, and the times in between, which are calm.
func GenerateStalled(rng *rand.Rand, lazy bool) ([]history.Op, []history.Interval) {
	var stalls []history.Interval
	calm := []history.Interval{{From: 1}}
	for at := int64(0); len(stalls) < 3; {
		s := history.Interval{From: at + 2*Second + rng.Int64N(8*Second)}
		s.Until = s.From + Second/2 + rng.Int64N(5*Second)
		calm[len(stalls)].Until = s.From - 1
		stalls, calm = append(stalls, s), append(calm, history.Interval{From: s.Until, Until: history.Never})
		at = s.Until
	}
	return (&generator{rng: rng, lazy: lazy, stalls: stalls}).run(), calm
}

func (g *generator) run() []history.Op {
	g.model, g.open, g.replied = lockmodel.New(1000), map[uint64]*history.Op{}, map[int]int64{}
	g.clients, g.turns = make([]int, 6), make([]int, 6)
	if g.limits != nil {
		g.model.Upgrade(3) // for the first ten seconds, a disconnect then detaches
	}
	g.model.Start(0, lockmodel.Settings{MaxKeys: 100, MaxWaiters: 100, MaxWaitersPerKey: 100, TakeOverExpired: g.lazy})
	for c := range g.clients {
		g.reconnect(c)
		g.then(c, Second, func() { g.acquire(c) })
	}
	for tick := int64(0); tick < 60*Second; tick += Second / 50 {
		g.at(tick, func() { g.atServer(g.deadlines) })
	}
	for len(g.plans) > 0 {
		p := g.plans[0]
		g.plans = g.plans[1:]
		g.now = p.at
		p.do()
	}
	var ops []history.Op
	for _, o := range g.ops {
		if o.Return == 0 {
			o.Return = g.now
		}
		ops = append(ops, *o)
	}
	return ops
}

func (g *generator) at(t int64, do func()) {
	i := sort.Search(len(g.plans), func(i int) bool { return g.plans[i].at > t })
	g.plans = slices.Insert(g.plans, i, plan{t, do})
}

func (g *generator) after(least, most int64, do func()) {
	g.at(g.now+least+g.rng.Int64N(most-least+1), do)
}

// reply delivers an answer late, but in order with the others on its connection.
func (g *generator) reply(conn int, do func()) {
	g.replied[conn] = max(g.replied[conn], g.now+g.rng.Int64N(Second/20+1))
	g.at(g.replied[conn], do)
}

// then is what a client does next, unless something else comes first.
func (g *generator) then(c int, most int64, do func()) {
	g.turns[c]++
	turn := g.turns[c]
	g.after(0, most, func() {
		if g.turns[c] == turn {
			do()
		}
	})
}

func (g *generator) reconnect(c int) {
	g.conns++
	g.clients[c] = g.conns
}

// atServer does something there, as soon as the server does anything.
func (g *generator) atServer(do func()) {
	for _, s := range g.stalls {
		if s.From <= g.now && g.now < s.Until {
			g.at(s.Until, do)
			return
		}
	}
	do()
}

func (g *generator) logTime() uint64 {
	t := g.now
	for _, s := range g.stalls {
		t -= max(0, min(g.now, s.Until)-s.From)
	}
	return uint64(t)
}

func (g *generator) apply(commands ...lockmodel.Command) []lockmodel.Outcome {
	return g.model.Apply(g.logTime(), commands)
}

// deadlines is what a server does as time passes.
func (g *generator) deadlines() {
	g.answer(g.apply())
	g.answer(g.apply(g.model.Expires(g.logTime(), g.lazy, 1000)...))
}

// send lets o reach the server late, and be decided there: at once, unless it
// is an acquire that is queued.
func (g *generator) send(o *history.Op, decided func(history.Outcome)) {
	o.Call = g.now
	g.ops = append(g.ops, o)
	g.after(0, Second/20, func() {
		g.atServer(func() { g.decide(o, decided) })
	})
}

func (g *generator) decide(o *history.Op, decided func(history.Outcome)) {
	outs := g.apply(command(o))
	g.answer(outs)
	decided(ofHolder(outs))
}

// ofHolder returns the answer to anything but an acquire.
func ofHolder(outs []lockmodel.Outcome) history.Outcome {
	for _, out := range outs {
		switch out.Result {
		case lockmodel.Released:
			return history.Released
		case lockmodel.Kept:
			return history.Kept
		case lockmodel.NotHeld:
			return history.NotHeld
		case lockmodel.Withdrawn:
			return history.Withdrawn
		case lockmodel.Mismatch:
			return history.Mismatched
		}
	}
	return history.Unknown
}

func (g *generator) acquire(c int) {
	if g.now > 30*Second {
		return
	}
	o := &history.Op{
		Client: c, Conn: g.clients[c], Kind: history.Acquire, Key: fmt.Sprint(g.rng.IntN(2)),
		Wait: uint16(g.rng.IntN(4)), Lease: uint16(1 + g.rng.IntN(3)), Owner: uint64(1 + len(g.ops)),
	}
	if g.sets {
		o.Key = fmt.Sprint(g.rng.IntN(4))
		if g.rng.IntN(2) == 0 {
			o.Key, o.Set = "", g.set()
		}
	}
	if g.limits != nil && g.rng.IntN(8) > 0 {
		g.request(o)
	}
	g.ask(o)
}

func (g *generator) ask(o *history.Op) {
	g.open[uint64(o.Conn)] = o
	g.send(o, func(history.Outcome) {
		if (o.Wait > 0 || o.WaitMillis > 0) && g.rng.IntN(3) == 0 {
			g.after(0, Second/20, func() { g.barrier(o) })
		}
	})
	if g.rng.IntN(5) == 0 {
		g.after(0, Second, func() { g.leave(o.Client, o) })
	}
}

// set is two or three of four keys.
func (g *generator) set() []string {
	keys := []string{"0", "1", "2", "3"}
	for range 1 + g.rng.IntN(2) {
		i := g.rng.IntN(len(keys))
		keys = slices.Delete(keys, i, i+1)
	}
	return keys
}

// barrier asks for what nobody has, behind an acquire: once it is answered, the
// acquire is known to have been taken in.
func (g *generator) barrier(behind *history.Op) {
	g.sendBehind(behind, history.Op{Kind: history.Release, Key: behind.Key, Set: behind.Set, Token: Nobodys})
}

// sendBehind sends o on the connection of an earlier request, if that is still open.
func (g *generator) sendBehind(earlier *history.Op, o history.Op) {
	c := earlier.Client
	if g.clients[c] != earlier.Conn {
		return
	}
	o.Client, o.Conn = c, earlier.Conn
	g.send(&o, func(out history.Outcome) {
		g.reply(o.Conn, func() {
			if g.clients[c] == o.Conn {
				o.Return, o.Outcome = g.now, out
			}
		})
	})
}

// leave ends the connection of a client, whatever it waits for.
func (g *generator) leave(c int, o *history.Op) {
	if g.clients[c] != o.Conn {
		return
	}
	g.reconnect(c)
	for _, open := range g.ops {
		if open.Conn == o.Conn && open.Return == 0 {
			open.Return = g.now
		}
	}
	g.after(Second/20, Second/10, func() {
		g.atServer(func() {
			delete(g.open, uint64(o.Conn))
			g.answer(g.apply(lockmodel.Command{Op: lockmodel.Gone, Conn: uint64(o.Conn)}))
		})
	})
	if g.limits != nil && o.Outcome == history.Unknown {
		g.then(c, Second/5, func() { g.repeat(*o) })
		return
	}
	g.then(c, Second, func() { g.acquire(c) })
}

// answer carries outcomes to the clients.
func (g *generator) answer(outcomes []lockmodel.Outcome) {
	for _, out := range outcomes {
		o := g.open[out.Conn]
		if o == nil || out.Result > lockmodel.Busy {
			continue
		}
		delete(g.open, out.Conn)
		g.reply(o.Conn, func() { g.receive(o, out) })
	}
}

func (g *generator) receive(o *history.Op, out lockmodel.Outcome) {
	if g.clients[o.Client] != o.Conn {
		return // gave up
	}
	o.Return = g.now
	o.Outcome = history.TimedOut
	if out.Result == lockmodel.Granted {
		o.Outcome, o.Token = history.Granted, out.Token
		if out.HasPlace {
			o.Place = &out.Place
		}
		if g.rng.IntN(4) > 0 {
			g.then(o.Client, 2*Second, func() { g.end(o) })
			return
		}
	}
	g.then(o.Client, Second, func() { g.acquire(o.Client) })
}

// end keeps or releases what was granted, and goes on.
func (g *generator) end(grant *history.Op) {
	o := &history.Op{Client: grant.Client, Conn: grant.Conn, Kind: history.Release, Key: grant.Key, Set: grant.Set, Token: grant.Token}
	if g.rng.IntN(4) == 0 {
		if o.Set != nil { // only the first key can stand for the set
			o.Key, o.Set = o.Set[g.rng.IntN(len(o.Set))], nil
		}
		if o.Key != "" && (grant.Set == nil || g.rng.IntN(2) == 0) {
			o.Kind, o.Lease = history.Keep, 2
		}
	}
	g.send(o, func(out history.Outcome) {
		g.reply(o.Conn, func() {
			if g.clients[o.Client] != o.Conn {
				return
			}
			o.Return, o.Outcome = g.now, out
			if grant.Set != nil && o.Set == nil && out == history.Mismatched && g.rng.IntN(2) == 0 {
				o.Outcome = history.NotHeld // as the older wire says it
			}
			if out == history.Kept || out == history.Mismatched {
				g.end(grant)
				return
			}
			g.acquire(grant.Client)
		})
	})
}
