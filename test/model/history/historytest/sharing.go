package historytest

import (
	"math/rand/v2"

	"ticketing/lock/lockmodel"
	"ticketing/test/model/history"
)

// GenerateSharing returns a history as GenerateSets does, under rules 3.
// Most acquires are a Q with one of limits and times in milliseconds. Some are
// withdrawn, and a client that loses its connection asks again.
func GenerateSharing(rng *rand.Rand, lazy bool, limits ...int) []history.Op {
	return (&generator{rng: rng, lazy: lazy, sets: true, limits: limits}).run()
}

// request turns an acquire into a Q.
func (g *generator) request(o *history.Op) {
	o.Request, o.Limit = o.Owner, g.limits[g.rng.IntN(len(g.limits))]
	o.WaitMillis, o.LeaseMillis = uint32(o.Wait)*700, 50+g.rng.Uint32N(3000)
	o.Wait, o.Lease = 0, 0
	if o.Set != nil && g.rng.IntN(2) == 0 {
		*o = o.About(o.Set[:1])
	}
	if g.rng.IntN(4) == 0 {
		g.after(Second/20+1, Second, func() { // on one connection nothing overtakes
			g.sendBehind(o, history.Op{Kind: history.Withdraw, Key: o.Keys()[0], Request: o.Request})
		})
	}
}

// repeat asks for o again on the client's new connection.
func (g *generator) repeat(o history.Op) {
	o.Conn, o.Return = g.clients[o.Client], 0
	if o.Request != 0 {
		o.Try++
	}
	g.ask(&o)
}

func command(o *history.Op) lockmodel.Command {
	c := lockmodel.Command{
		Conn: uint64(o.Conn), Owner: o.Owner, Token: o.Token, Key: o.Key, Set: o.Set,
		Wait: o.Wait, WaitMillis: o.WaitMillis, Lease: o.Lease, LeaseMillis: o.LeaseMillis,
	}
	switch {
	case o.Kind == history.Withdraw:
		c.Op, c.Owner = lockmodel.Withdraw, o.Request
	case o.Request != 0:
		c.Op, c.Owner, c.Set, c.Limit, c.Try = lockmodel.Request, o.Request, o.Keys(), uint16(max(0, o.Limit)), o.Try
	case o.Kind == history.Acquire && o.Set != nil:
		c.Op, c.Wait, c.WaitMillis = lockmodel.AcquireSet, 0, uint32(o.Wait)*1000
	case o.Kind == history.Acquire:
		c.Op = lockmodel.Acquire
	case o.Kind == history.Keep:
		c.Op = lockmodel.Keep
	case o.Set != nil:
		c.Op = lockmodel.ReleaseSet
	default:
		c.Op = lockmodel.Release
	}
	return c
}
