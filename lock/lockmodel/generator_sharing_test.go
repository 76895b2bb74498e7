package lockmodel

import (
	"math"
	"strings"
)

func pick[T any](g *generator, list ...T) T { return list[g.rng.IntN(len(list))] }

// sharingCommand returns a command that needs extendedVersion, or that tests its rules.
func (g *generator) sharingCommand() Command {
	if set := first(g.model.grants, func(held *Grant) bool { return len(held.Keys) > 1 }); set != nil && g.one(4) {
		return g.useFirstKey(set)
	}
	key := g.key()
	switch n := g.rng.IntN(40); {
	case n < 18:
		return g.request()
	case n < 28:
		return g.repeat()
	case n < 31:
		earlier := g.someClaim()
		return Command{Op: Withdraw, Conn: g.conn(), Owner: earlier.Owner, Key: pick(g, key, pick(g, earlier.Keys...))}
	case n < 34:
		return Command{Op: Renew, Conn: g.conn(), Token: g.token(key), LeaseMillis: g.millis(), Key: key}
	case n < 36:
		return Command{Op: Force, Conn: g.rng.Uint64N(conns + 1), Token: g.token(key), Key: key}
	case n < 37:
		return Command{Op: Clock, Token: 1<<60 + g.rng.Uint64N(1<<50)}
	case n < 39:
		return Command{Op: Identify, Conn: g.conn(), Label: Label{Address: g.text(255), SecretName: g.text(255)}}
	}
	return Command{Op: Drain}
}

// useFirstKey renews or releases a set from a named connection, or first names one.
func (g *generator) useFirstKey(set *Grant) Command {
	conn := g.conn()
	switch {
	case g.model.labels[conn].SecretName == "":
		return Command{Op: Identify, Conn: conn, Label: Label{SecretName: pick(g, "x", "y")}}
	case g.one(2):
		return Command{Op: Release, Conn: conn, Token: set.Token, Key: set.Keys[0]}
	}
	return Command{Op: Renew, Conn: conn, Token: set.Token, LeaseMillis: g.millis(), Key: set.Keys[0]}
}

// request returns a Q. Its number is mostly new, and sometimes equals an owner.
func (g *generator) request() Command {
	c := Command{
		Op: Request, Conn: g.conn(), Owner: g.rng.Uint64N(1 << 20), Set: []string{g.key()}, Label: Label{Note: g.text(120)},
		WaitMillis: pick(g, 0, g.millis(), g.millis(), math.MaxUint32), LeaseMillis: g.millis(),
		Limit: pick(g, g.limits...), Try: pick[uint16](g, 0, 0, 0, 1, math.MaxUint16),
	}
	if g.one(8) {
		c.Owner = g.rng.Uint64N(owners)
	}
	if g.sets && g.one(3) {
		c.Set = g.set()
	}
	if g.model.bounded() {
		c.Detailed, c.CallID = g.one(2), pick(g, callIDs...)
	}
	return c
}

// Requests have few call IDs, so that they meet at one key.
var (
	noCall  [16]byte
	callIDs = [][16]byte{noCall, {1}, {1, 15: 1}}
)

const callTokensMax = 2

// releaseLater returns an L, or one of the commands that must not undo it.
func (g *generator) releaseLater() Command {
	key := g.key()
	c := Command{Op: ReleaseLater, Conn: g.conn(), Token: g.token(key), LeaseMillis: pick(g, 0, 1, g.millis(), g.millis()), Key: key}
	done := filter(g.model.grants, func(held *Grant) bool { return held.Done })
	if len(done) == 0 || g.one(2) {
		return c
	}
	held := pick(g, done...)
	c.Token, c.Key = held.Token, held.Keys[0]
	repeat := g.request()
	repeat.Owner, repeat.Try, repeat.Set, repeat.Limit = held.Owner, held.Try+1, held.Keys, held.Limit
	return pick(g, c, repeat,
		Command{Op: Withdraw, Conn: c.Conn, Owner: held.Owner, Key: c.Key},
		Command{Op: Renew, Conn: c.Conn, Token: c.Token, LeaseMillis: g.millis(), Key: c.Key},
		Command{Op: pick(g, Free, Force), Token: c.Token, Key: c.Key})
}

// repeat asks again for something that waits or holds, sometimes with one thing changed.
func (g *generator) repeat() Command {
	earlier := g.someClaim()
	if (earlier.Op == Request) == g.one(10) {
		c := g.acquire()
		c.Owner, c.Key = earlier.Owner, earlier.Keys[0]
		return c
	}
	c := g.request()
	c.Owner, c.Try = earlier.Owner, earlier.Try+pick[uint16](g, 1, 1, 1, 2, 0, math.MaxUint16)
	if !g.one(8) {
		c.Set = earlier.Keys[:min(len(earlier.Keys), lockSetMax)]
	}
	if !g.one(8) {
		c.Limit = earlier.Limit
	}
	return c
}

func (g *generator) someClaim() Claim {
	switch m := g.model; {
	case len(m.waiters) > 0 && !g.one(3):
		return pick(g, m.waiters...).Claim
	case len(m.grants) > 0:
		return pick(g, m.grants...).Claim
	}
	return g.model.claim(g.request())
}

func (g *generator) millis() uint32 {
	if g.one(50) {
		return math.MaxUint32
	}
	return pick(g, 50, 1000, 2000, 15_000, 50+g.rng.Uint32N(4000))
}

func (g *generator) text(longest int) string {
	return pick(g, "", "", "x", "y", strings.Repeat("z", longest))
}
