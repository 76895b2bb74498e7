package loop

import (
	"time"

	"ticketing/proto"
)

// simHolder takes a lock and renews it until the run ends. It also takes and releases other locks meanwhile.
type simHolder struct {
	*fullServer
	// It acquires on lane, and renews and releases on main. They are the same, unless it acts like the Python client.
	main, lane *simClient
	// A simple client does not redial. It renews as soon as it has its lock, and loses the lock with that connection.
	redials, waitsForAdmission bool
	probes                     bool // it asks for an answer on a new connection before it renews there

	key                       []byte
	lease                     uint16 // seconds
	token                     uint64
	askedOn, renewedOn        *simConn // where the acquire and the latest renewal were sent
	probedOn, provenOn        *simConn
	sentAt, renewAt, validTil time.Duration
	cameToFullServer          bool
}

func (w *fullServer) addHolder(name string, host byte) {
	h := &simHolder{fullServer: w, key: w.newKey(), lease: uint16(3 + w.rand.IntN(4))}
	h.redials, h.waitsForAdmission, h.probes = w.rand.IntN(3) > 0, w.rand.IntN(2) == 0, w.rand.IntN(3) == 0
	h.main = w.newClient(name, host, h.onReply)
	h.lane = h.main
	if w.rand.IntN(2) == 0 {
		h.lane = w.newClient(name, host, h.onReply)
	}
	start := time.Duration(w.rand.IntN(2)) * w.upTo(searchTime/2)
	w.actors = append(w.actors, func() {
		if w.now >= start {
			h.act()
		}
	})
	if h.redials && !w.binds {
		w.at(w.upTo(searchTime), h.breakConnection)
	}
}

// breakConnection closes the main connection, or abandons it as after a silence, which the server does not notice.
func (h *simHolder) breakConnection() {
	if h.main.ended {
		return
	}
	if h.rand.IntN(2) == 0 {
		h.main.close()
		return
	}
	h.newClient(h.main.name, h.main.host, func(proto.Reply) {}).simConn = h.main.simConn
	h.main.simConn = &simConn{ended: true}
}

func (h *simHolder) act() {
	if (h.redials || h.token == 0) && h.redial(h.main, h.waitsForAdmission) {
		h.main.wantsReserve, h.cameToFullServer = h.token != 0, h.token != 0 && h.isFull()
	}
	if h.token == 0 {
		h.redial(h.lane, h.waitsForAdmission)
		if h.lane.ready && h.askedOn != h.lane.simConn {
			h.askedOn, h.sentAt = h.lane.simConn, h.now
			h.lane.send(proto.AppendAcquire(nil, 0, h.lease, 1, h.key))
		}
		return
	}
	if h.now >= h.validTil {
		h.lose("its lease has run out")
	}
	if h.lane.ready && h.rand.IntN(20) == 0 {
		h.lane.send(proto.AppendAcquire(nil, 0, 1, 2, h.newKey()))
	}
	switch main := h.main.simConn; {
	case !main.ready:
	case h.probes && h.redials && h.provenOn != main:
		if h.probedOn != main {
			h.probedOn = main
			main.send(proto.AppendRelease(nil, 1, h.key))
		}
	case h.now >= h.renewAt || h.renewedOn != nil && h.renewedOn != main:
		h.renewedOn, h.sentAt, h.renewAt = main, h.now, searchTime
		main.send(proto.AppendKeep(nil, h.token, h.lease, h.key))
	}
}

func (h *simHolder) onReply(r proto.Reply) {
	lease := time.Duration(h.lease) * time.Second
	switch {
	case r.Op == proto.ReplyAcquired && r.Owner == 2:
		if h.main.ready {
			h.main.send(proto.AppendRelease(nil, r.Token, r.Text))
		}
	case r.Op == proto.ReplyAcquired:
		h.token, h.validTil, h.renewAt = r.Token, h.sentAt+lease, h.sentAt+lease/3
		if !h.redials && h.lane != h.main {
			h.renewAt, h.validTil = h.now, searchTime // its main connection has no claim until it has renewed
		}
	case r.Op == proto.ReplyKept:
		h.validTil, h.renewAt = h.sentAt+lease, h.sentAt+lease/3
		if h.cameToFullServer {
			h.seen[sawHolderReturn]++
			h.cameToFullServer = false
		}
	case r.Op == proto.ReplyNotHeld && r.Token == 1:
		h.provenOn = h.probedOn
	case r.Op == proto.ReplyNotHeld && r.Token == h.token && h.validTil != searchTime:
		h.lose("the server no longer knows it")
	}
}

func (h *simHolder) lose(why string) {
	h.fail("%q on host %d loses a lock: %s (two connections: %v, redials: %v)", h.main.name, h.main.host, why, h.lane != h.main, h.redials)
}

// leakKind is what a leaking service does on a connection before it forgets it.
type leakKind int

const (
	leakUnused leakKind = iota
	leakReleased
	leakExpired
	leakRenewedAndReleased
	leakReleasedAndExpired // two locks at once: one for an hour that it releases, and one for a second
	leakHeld
	leakKinds
)

// addLeak adds a service on a few hosts that opens more connections than the server has room for.
func (w *fullServer) addLeak(firstHost byte) {
	kind, name, hosts := leakKind(w.rand.IntN(int(leakKinds))), w.drawName("a", "leak"), 1+w.rand.IntN(4)
	count, redials, start := w.cfg.MaxConns+w.rand.IntN(10), w.rand.IntN(2) == 0, w.upTo(2*time.Second)
	switch w.rand.IntN(16) {
	case 0: // a storm that could overrun the reserve
		count, kind, redials = count+3*reserveMax, leakHeld, true
	case 1, 2, 3:
		firstHost = 1 // among the holders
		count = min(count, reserveMax/4)
	}
	for i := range count {
		w.addLeakedConn(kind, name, firstHost+byte(i%hosts), start+w.upTo(time.Second), redials)
	}
}

func (w *fullServer) addLeakedConn(kind leakKind, name string, host byte, start time.Duration, redials bool) {
	var c *simClient
	var dialled, asked bool
	var unboundAt time.Duration
	c = w.newClient(name, host, func(r proto.Reply) {
		c.unusedFrom = w.now + time.Second
		switch granted := r.Op == proto.ReplyAcquired; {
		case granted && kind == leakHeld:
			c.unusedFrom = searchTime
		case granted && r.Owner == 1 && w.binds:
			unboundAt = c.unusedFrom + expiredLockStay
		case granted && kind == leakRenewedAndReleased:
			c.send(proto.AppendKeep(nil, r.Token, 3600, r.Text))
		case granted && r.Owner == 3600, r.Op == proto.ReplyKept:
			c.send(proto.AppendRelease(nil, r.Token, r.Text))
		}
		c.unusedFrom = max(c.unusedFrom, unboundAt)
	})
	c.leaked = true
	ask := func(lease uint16) { c.send(proto.AppendAcquire(nil, 0, lease, uint64(lease), w.newKey())) }
	w.actors = append(w.actors, func() {
		if w.now >= start && (redials || !dialled) && w.redial(c, false) {
			dialled, asked, c.unusedFrom = true, false, w.now+2*time.Second // by then it has been let in, or closed
		}
		if !c.ready || asked {
			return
		}
		asked = true
		if kind == leakExpired || kind == leakReleasedAndExpired {
			ask(1)
		}
		if kind != leakUnused && kind != leakExpired {
			ask(3600)
		}
	})
}

// addNewcomer adds a client on a host of its own, which takes one lock and leaves.
func (w *fullServer) addNewcomer(name string, host byte, start time.Duration) {
	var askedOn *simConn
	var served, wasFull bool
	c := w.newClient(name, host, func(r proto.Reply) { served = r.Op == proto.ReplyAcquired })
	entitled, waitsForAdmission := true, w.rand.IntN(2) == 0
	w.actors = append(w.actors, func() {
		switch end := start + newcomerPatience; {
		case w.now < start || w.now > end:
		case w.now == end:
			if entitled && !served {
				w.fail("%q on host %d is locked out by leaked connections that hold nothing", name, host)
			} else if entitled && wasFull {
				w.seen[sawNewcomerAtFullServer]++
			}
			c.close()
		case !served:
			entitled, wasFull = entitled && w.hasIdleLeak(name), wasFull || w.isFull()
			for c.ended {
				w.redial(c, waitsForAdmission)
			}
			if c.ready && askedOn != c.simConn {
				askedOn = c.simConn
				c.send(proto.AppendAcquire(nil, 0, 1, 1, w.newKey()))
			}
		}
	})
}

// hasIdleLeak reports whether SECURITY.md promises a slot to a client with this name on a new host: leaked
// connections that hold nothing are open, either several from one host with its name, or over twice as many
// with another name as its own has.
func (w *fullServer) hasIdleLeak(name string) bool {
	own, byName, byHost := 0, map[string]int{}, map[byte]int{}
	for _, c := range w.conns {
		if !c.ended && c.name == name {
			own++
		}
		if !c.ended && c.leaked && w.now > c.unusedFrom {
			byName[c.name]++
			if c.name == name {
				byHost[c.host]++
			}
			if byHost[c.host] > 1 {
				return true
			}
		}
	}
	for _, idle := range byName {
		if idle > 2*own {
			return true
		}
	}
	return false
}
