package workload

import (
	"slices"
	"sync"
	"time"

	"ticketing/jepsen/record"
	"ticketing/test/kit/rawclient"
	"ticketing/test/model/history"
)

// guarded: each lock guards a register, which its holder reads and then writes. Some
// holders write after their lease has expired and another has the lock: the register
// must reject their tokens.
type guarded struct {
	keys      *keyring
	registers *registers
	work      span // between the read and the write
}

func newRegister(c *ClientPool, name string) workload {
	return guard(c, name, registerKeys, registerHold).turn
}

func guard(c *ClientPool, prefix string, keys int, work span) *guarded {
	return &guarded{
		work:      work,
		keys:      newKeyring(c, prefix, keys),
		registers: &registers{now: c.now, note: c.recorder.fact, byKey: map[string]*register{}},
	}
}

func (w *guarded) turn(c *client) error {
	key, lease := w.keys.pick(c.rand, 2), c.seconds(registerLease)
	got, err := c.acquire(key, c.seconds(registerWait), lease)
	if err != nil {
		return err
	}
	if got.Outcome == history.Granted {
		if err := w.hold(c, []string{key}, got.Token, lease); err != nil {
			return err
		}
	}
	return c.pause(registerThink)
}

// hold is a turn at the registers behind one key, or behind a set of them.
func (w *guarded) hold(c *client, keys []string, token uint64, lease uint16) error {
	values, ok := w.registers.read(c.number, keys, token)
	if !ok || c.percent(registerForgetsPercent) {
		return nil
	}
	work := c.within(w.work)
	if c.percent(registerLatePercent) {
		work = time.Duration(lease)*time.Second + c.within(registerPast)
	}
	if err := c.sleep(work); err != nil {
		return err
	}
	for i := range values {
		values[i]++
	}
	w.registers.write(c.number, keys, token, values)
	if len(keys) > 1 && c.percent(setsPartPercent) {
		if _, err := c.release(keys[c.rand.IntN(len(keys))], token); err != nil {
			return err
		}
	}
	if c.version == rawclient.V2 {
		keys = keys[:1] // it stands for the whole set
	}
	_, err := c.ask(releasing("", token).About(keys))
	return err
}

// registers are what the locks guard, one for each key. They refuse a token
// below the highest that they have seen; of several that are asked at once none
// serves unless all do. What becomes of each turn is noted, in the order in which
// it happens. Any goroutine.
type registers struct {
	now  func() int64
	note func(record.Fact)

	mu    sync.Mutex
	byKey map[string]*register
}

type register struct {
	highest uint64 // token
	value   int
}

func (r *registers) read(client int, keys []string, token uint64) (values []int, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.admit(client, keys, token, make([]int, len(keys))) {
		return nil, false
	}
	for _, key := range keys {
		g := r.byKey[key]
		values = append(values, g.value)
		r.tell(client, key, record.FactRead, token, g.value)
	}
	return values, true
}

func (r *registers) write(client int, keys []string, token uint64, values []int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.admit(client, keys, token, values) {
		return
	}
	for i, key := range keys {
		r.byKey[key].value = values[i]
		r.tell(client, key, record.FactWritten, token, values[i])
	}
}

// admit reports whether no register refuses the token. It holds mu.
func (r *registers) admit(client int, keys []string, token uint64, values []int) bool {
	admitted := true
	for i, key := range keys {
		if r.byKey[key] == nil {
			r.byKey[key] = &register{}
		}
		if token < r.byKey[key].highest {
			r.tell(client, key, record.FactRefused, token, values[i])
			admitted = false
		}
	}
	for _, key := range keys {
		if admitted {
			r.byKey[key].highest = token
		}
	}
	return admitted
}

func (r *registers) tell(client int, key, kind string, token uint64, value int) {
	r.note(record.Fact{At: r.now(), Client: client, Key: key, Kind: kind, Token: token, Value: value})
}

// newSets: turns at several registers at once, each of which has a lock of its own.
// Clients of wire 3 want two to four of a few keys, whichever, at one instant; the
// others want one. Each acquire is known to be queued once a release behind it is
// answered, as in handoff.
// Keys that share sets are checked together, so they are replaced together: the
// keyring holds their common prefix.
func newSets(c *ClientPool, name string) workload { return guard(c, name, 1, setsHold).setTurn }

func (w *guarded) setTurn(c *client) error {
	keys, wait, lease := w.some(c), c.seconds(setsWait), c.seconds(setsLease)
	if c.percent(setsTryPercent) {
		wait = 0
	}
	granted, err := c.granted(
		c.acquiring("", wait, lease).About(keys),
		releasing("", noToken).About(keys),
	)
	if err != nil {
		return err
	}
	for _, o := range granted {
		if err := w.hold(c, keys, o.Token, lease); err != nil {
			return err
		}
	}
	return c.pause(setsThink)
}

// some are the keys that a client wants, in the order of their bytes.
func (w *guarded) some(c *client) (keys []string) {
	names := w.keys.take(0, 3)
	count := 1
	if c.version == rawclient.V3 && !c.percent(setsSinglePercent) {
		count = setsLeast + c.rand.IntN(setsMost-setsLeast+1)
	}
	for _, i := range c.rand.Perm(setsKeys)[:count] {
		keys = append(keys, names+string(rune('a'+i)))
	}
	slices.Sort(keys)
	return keys
}
