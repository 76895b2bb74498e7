package transport

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"

	"ticketing/consensus"
	"ticketing/proto/peer"
)

// member is what this node has for one member number, whether or not anybody has that number.
// So a connection from a member that this node has never heard of has a place, and the replica
// can decide about it by its hello.
type member struct {
	id consensus.NodeID
	// route is nil while the number is not among the replica's contacts. Only the driving
	// goroutine writes it.
	route atomic.Pointer[route]

	// These belong to the driving goroutine.
	store consensus.StoreID // that has the number; zero: not known
	out   *outgoing         // nil while it is not connected
	in    []*Incoming       // oldest first
	batch []byte            // frames of this round
	// copies are the processes that were turned away as copies of this member, oldest first.
	copies []uint64
	// latestArrival is that of the newest connection whose messages have counted, even if it has ended since.
	latestArrival uint64

	roundTrips roundTrips
}

// route is the way to a member, with one goroutine that keeps dialling it. A member that moves
// gets a new one, so nothing of the old address is left over.
type route struct {
	to      consensus.NodeID
	address string
	// choices are all addresses to try, one after the other. It has several only under Config.Peers.
	choices []string
	// reconnected holds a signal if the member has connected to this node, or its name has moved, since it was last
	// dialled. It is then likely to answer, and is dialled without the usual pause.
	reconnected chan struct{}
	// fallback is a string: where to dial if address does not answer, or "". See fallback.go.
	fallback atomic.Value
	// dialError is a string: see Link.
	dialError atomic.Value
	applicant atomic.Bool // see Link

	ctx context.Context // ends with the route
	end context.CancelFunc
}

// followContacts makes the connections match the replica's contacts.
func (t *Transport) followContacts() {
	contacts := t.driver.Sequencer.Contacts()
	for _, m := range t.members {
		if i := slices.IndexFunc(contacts, func(c consensus.Member) bool { return c.Node == m.id }); i >= 0 {
			t.follow(m, &contacts[i])
		} else if m.route.Load() != nil {
			t.forget(m)
		}
	}
	if list := t.driver.Sequencer.List(); list.Slot != t.listSlot {
		t.listSlot = list.Slot
		t.driver.Log.Info("member list in force", slog.Any("slot", list.Slot), slog.String("members", describeMembers(list)))
	}
}

// follow dials a contact, unless that is being done already.
func (t *Transport) follow(m *member, contact *consensus.Member) {
	choices, old := []string{contact.Peer}, m.route.Load()
	if t.cfg.Peers != nil {
		choices = t.cfg.Peers(*contact)
	}
	replaced := m.store != contact.Store && m.store != consensus.StoreID{}
	m.store = contact.Store
	if replaced {
		m.copies = nil
		m.closeIncoming(func(c *Incoming) bool { return c.hello.Store != m.store })
	}
	switch {
	case old == nil:
		m.roundTrips = newRoundTrips(t.driver.Metrics, m.id)
	case slices.Equal(old.choices, choices) && (!replaced || m.out != nil && m.out.who.Store == m.store):
		return
	default:
		t.hangUp(m)
	}
	t.startRoute(m, &route{address: choices[0], choices: choices}, backOff{least: t.limits.Retry, most: t.limits.RetryMax})
}

// startRoute completes r, and begins to dial it.
func (t *Transport) startRoute(m *member, r *route, again backOff) {
	r.to, r.reconnected = m.id, make(chan struct{}, 1)
	r.ctx, r.end = context.WithCancel(t.ctx)
	m.route.Store(r)
	m.updateFallback()
	t.running.Go(func() { t.maintainConnection(m, r, again) })
}

// tryNextChoice replaces r, on which the member was not found, unless it has ended meanwhile.
func (t *Transport) tryNextChoice(m *member, r *route, again backOff) {
	if m.route.Load() != r || r.ctx.Err() != nil {
		return
	}
	t.hangUp(m)
	next := &route{address: r.choices[(slices.Index(r.choices, r.address)+1)%len(r.choices)], choices: r.choices}
	next.dialError.Store(r.dialError.Load())
	t.startRoute(m, next, again)
}

// forget ends all connections with a member that is no contact any more. If it still runs, it
// dials again, and is then told by the replica why it is rejected.
func (t *Transport) forget(m *member) {
	t.hangUp(m)
	m.closeIncoming(func(*Incoming) bool { return true })
	t.driver.Metrics.UnregisterMetric(roundTripMetric(m.id))
	m.store, m.copies, m.roundTrips = consensus.StoreID{}, nil, roundTrips{}
}

// hangUp ends m's route. What was sent on it still goes out if the member takes it soon.
func (t *Transport) hangUp(m *member) {
	m.route.Swap(nil).end()
	t.disconnected(m, m.out)
}

// closeIncoming closes the connections that have said hello and match. A rejected one is left
// open, so that its reason arrives.
func (m *member) closeIncoming(match func(*Incoming) bool) {
	for _, c := range m.in {
		if c.hello.Node != 0 && !c.rejected && match(c) {
			c.stream.Close()
		}
	}
}

// Revokes reports whether who has proved a cluster secret that has been removed since. Any goroutine.
func (t *Transport) Revokes(who *peer.Member) bool {
	self := t.cfg.Self()
	return self.Revokes(who)
}

// CloseRevoked begins to close the connections with members whose secret has been removed. One that has a valid
// secret by now is connected again at once. Any goroutine.
func (t *Transport) CloseRevoked() {
	t.inRound(func() {
		for _, m := range t.members {
			t.closeRevokedOf(m)
		}
	})
}

func (t *Transport) closeRevokedOf(m *member) {
	for _, c := range m.in {
		if t.Revokes(&c.who) {
			c.drop()
		}
	}
	if m.out != nil && t.Revokes(&m.out.who) {
		_ = m.out.writer.Close() // maintainConnection notices, and dials again
	}
}

// Silent returns the addresses of the members that this node reaches but that do not connect to
// it, as happens if they know it by a new address. Only the driving goroutine may call it.
func (t *Transport) Silent() (addresses []string) {
	for _, m := range t.members {
		if m.out != nil && len(m.in) == 0 {
			addresses = append(addresses, m.out.address)
		}
	}
	return addresses
}

// describeMembers is a list for the log: "1=a:5226 2=b:5226(learner)".
func describeMembers(list consensus.MemberList) string {
	var texts []string
	for _, m := range list.Members {
		text := fmt.Sprintf("%d=%s", m.Node, m.Peer)
		if !m.Voter {
			text += "(learner)"
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, " ")
}
