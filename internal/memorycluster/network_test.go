package memorycluster

import (
	"errors"
	"slices"
	"time"

	"ticketing/consensus"
	"ticketing/node"
	"ticketing/proto/peer"
)

// network does what package transport and TCP do. What is sent over a cut link arrives when that heals, even if
// its sender has ended or hung up since.
type network struct {
	cut map[[2]*host]bool // from, to
	// stale is a name that leads to another machine.
	stale struct{ name, leadsTo *host }
	// lateOneIn is how rarely a message or a question is up to three seconds late; 0: never.
	lateOneIn int
	// lossy loses one packet in lossOneIn, which TCP sends again. One question and one dial in as many fail
	// altogether, and now and then a connection breaks with the messages that are on it.
	lossy bool
	// congested holds back all messages between replicas, so that they have no leader. Questions still get through.
	congested bool

	links  []*link
	visits []*visit
}

const (
	lossOneIn = 20
	// A lost packet is sent again after these times, which double with each further loss.
	resendSYN    = time.Second
	resendPacket = 200 * time.Millisecond
	// handshakePackets are the flights of TLS and of the members' own handshake.
	handshakePackets = 6
	// linkLife is how long a connection lasts on average in a lossy network.
	linkLife = time.Minute
)

// route is a replica's way to another member.
type route struct {
	store   consensus.StoreID
	link    *link
	dialAt  time.Duration
	backOff time.Duration
}

type link struct {
	from, to *replica
	hello    *consensus.Hello // the last that has arrived
	queue    []parcel
	closed   bool
}

type parcel struct {
	arrives time.Duration
	content any // a hello, a message, or nil for the end of the connection
}

// visit is a question, and then its answer.
type visit struct {
	Question
	from             *process
	to               *host
	arrives, timeout time.Duration
	answer           *peer.Presence
}

func (w *world) heal() {
	w.note("the network heals")
	clear(w.cut)
	w.stale.name = nil
}

// split cuts some machines off from all others.
func (w *world) split(some []*host) {
	w.note("cut off %s", names(some))
	for _, a := range some {
		for _, b := range w.hosts {
			if !slices.Contains(some, b) {
				w.cut[[2]*host{a, b}], w.cut[[2]*host{b, a}] = true, true
			}
		}
	}
}

func names(hosts []*host) (text string) {
	for _, h := range hosts {
		text += h.Name
	}
	return text
}

func (w *world) reaches(from, to *host) bool { return len(w.cut) == 0 || !w.cut[[2]*host{from, to}] }

// connects reports whether a handshake gets an answer.
func (w *world) connects(from, to *host) bool {
	return w.reaches(from, to) && w.reaches(to, from) && w.runs(to) && w.now >= to.process.portOpensAt
}

func (w *world) resolve(address string) *host {
	h := w.hosts[slices.IndexFunc(w.hosts, func(h *host) bool { return h.Peer == address })]
	if h == w.stale.name {
		return w.stale.leadsTo
	}
	return h
}

func (w *world) arrival() time.Duration {
	if w.lateOneIn != 0 && w.rng.IntN(w.lateOneIn) == 0 {
		return w.now + w.upTo(3*time.Second)
	}
	return w.now + w.upTo(tick*3/2) + w.resendDelay(resendPacket)
}

func (w *world) loses() bool { return w.lossy && w.rng.IntN(lossOneIn) == 0 }

// resendDelay returns by how much the loss of packets delays one of them.
func (w *world) resendDelay(timeout time.Duration) (delay time.Duration) {
	for ; w.loses(); timeout *= 2 {
		delay += timeout
	}
	return delay
}

// handshakeDelay returns by how much the loss of packets delays a new connection.
func (w *world) handshakeDelay() time.Duration {
	delay := w.resendDelay(resendSYN) + w.resendDelay(resendSYN) // and its answer
	for range handshakePackets {
		delay += w.resendDelay(resendPacket)
	}
	return delay
}

func (w *world) carry() {
	w.links = slices.DeleteFunc(w.links, w.deliver)
	w.visits = slices.DeleteFunc(w.visits, w.continueVisit)
}

func (w *world) ask(p *process, q Question) {
	v := &visit{Question: q, from: p, to: w.resolve(q.To), timeout: w.now + q.Timeout}
	v.arrives = w.arrival() + w.upTo(4*tick) + w.handshakeDelay()
	if w.loses() {
		v.arrives = v.timeout + time.Hour
	}
	w.visits = append(w.visits, v)
}

// continueVisit reports whether v is over.
func (w *world) continueVisit(v *visit) bool {
	from, to := v.from.host, v.to
	if v.answer == nil && w.now >= v.arrives && w.connects(from, to) {
		v.answer, v.arrives = new(to.process.Meet(w.clock(to), to.process.node(), &v.Presence)), w.arrival()
		to.process.tickAt = 0
	}
	arrived := w.now >= v.arrives && w.reaches(to, from)
	switch {
	case from.process != v.from:
		return v.answer != nil || w.now >= v.timeout
	case !w.runs(from):
		return false
	case arrived && v.answer != nil:
		v.from.Answered(w.clock(from), &v.Question, v.answer, nil)
	case arrived && (to.process == nil || w.now < to.process.portOpensAt):
		v.from.Answered(w.clock(from), &v.Question, nil, errors.New("refused"))
	case w.now >= v.timeout:
		v.from.Answered(w.clock(from), &v.Question, nil, errors.New("timed out"))
	default:
		return false
	}
	v.from.tickAt = 0
	return true
}

// dial keeps a replica connected to its contacts.
func (w *world) dial(r *replica) {
	from := r.process
	for _, contact := range r.Contacts() {
		way := &r.routes[contact.Node]
		if way.store != contact.Store {
			w.hangUp(way)
			*way = route{store: contact.Store}
		}
		if l := way.link; l != nil && (l.closed || !l.to.isRunning() && w.reaches(l.to.process.host, from.host)) {
			way.link = nil
		}
		if way.link != nil && w.lossy && w.upTo(linkLife) < tick {
			w.hangUp(way)
		}
		if way.link != nil || w.now < way.dialAt {
			continue
		}
		way.backOff = min(max(2*way.backOff, 50*time.Millisecond), 2*time.Second)
		way.dialAt = w.now + way.backOff/2 + w.upTo(way.backOff)
		if w.loses() {
			way.dialAt += 2 * time.Second // the limit of a handshake
		} else if to := w.resolve(contact.Peer); w.connects(from.host, to) {
			w.shakeHands(r, contact, to.process)
		}
	}
}

func (w *world) shakeHands(r *replica, contact consensus.Member, to *process) {
	from := r.process
	switch {
	case to.replica == nil, to.settings != from.settings:
		to.Dialled(w.clock(to.host), peer.Dialler{To: contact.Node, Host: from.host.Name, Config: from.settings})
	case to.Process.node() == contact.Node:
		l := &link{from: r, to: to.replica}
		w.links, r.routes[contact.Node].link = append(w.links, l), l
		r.PeerConnected(contact.Node, node.Dialled{Address: contact.Peer})
		r.hasWork = true
		w.sendHello(l)
		l.queue[0].arrives += w.handshakeDelay()
		if back := &to.replica.routes[from.Process.node()]; back.store == from.store {
			back.dialAt = min(back.dialAt, w.now+100*time.Millisecond)
		}
	}
}

// hangUp loses what is under way, or does not.
func (w *world) hangUp(way *route) {
	l := way.link
	if l == nil {
		return
	}
	if w.rng.IntN(2) == 0 {
		l.queue = l.queue[:w.rng.IntN(len(l.queue)+1)]
	}
	w.post(l, nil)
	way.link = nil
}

func (w *world) post(l *link, content any) { l.queue = append(l.queue, parcel{w.arrival(), content}) }

func (w *world) sendHello(l *link) {
	hello, _ := l.from.Hello()
	w.post(l, &hello)
}

// send carries out what a round has for the other members.
func (w *world) send(r *replica) {
	for i := range r.routes {
		if l := r.routes[i].link; l != nil && r.out.Hello {
			w.sendHello(l)
		}
	}
	for _, s := range r.out.Sends {
		if l := r.routes[s.To].link; l != nil {
			w.post(l, &s.Message)
		}
	}
	for _, to := range r.out.Redials {
		if way := &r.routes[to]; way.link != nil {
			w.hangUp(way)
			way.backOff = 0
		}
	}
}

// deliver reports whether l has ended.
func (w *world) deliver(l *link) bool {
	from, to := l.from.process, l.to.process
	for ; l.to.isRunning() && !l.closed && len(l.queue) > 0; l.queue = l.queue[1:] {
		if w.congested || w.now < l.queue[0].arrives || !w.runs(to.host) || !w.reaches(from.host, to.host) {
			break
		}
		l.to.hasWork = true
		switch content := l.queue[0].content.(type) {
		case *consensus.Hello:
			l.hello = content
			if err := l.to.HandleHello(content, node.Program{Rules: from.newestRules}); err != nil {
				l.closed = true
				if l.from.isRunning() && l.from.routes[to.Process.node()].link == l {
					l.from.RejectedBy(to.Process.node(), err.Error())
				}
			}
		case *consensus.Message:
			if l.to.AcceptsFrom(l.hello) {
				l.to.Message(l.hello.Node, content)
			}
		default:
			l.closed = true
			if l.hello != nil && l.to.AcceptsFrom(l.hello) {
				l.to.PeerDisconnected(l.hello.Node)
			}
		}
	}
	return l.closed || !l.to.isRunning()
}
