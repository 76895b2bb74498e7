package clientsim

import (
	"bytes"
	"fmt"
	"syscall"
	"time"
)

// This file is TCP as on Linux, as far as cuts go. Bytes stay with their sender until they are acknowledged, and are
// repeated after a time that doubles. After the first repeat no new bytes leave, so a cut in one direction soon stops
// the other too. A reset is sent once, discards what is unsent, and counts only with the right sequence number.
// There are no windows, selective acknowledgements or keep-alive probes.

const (
	repeatTimeMin = 200 * millisecond
	// steadySYNs is how often Linux repeats a SYN after one second, before it begins to back off.
	steadySYNs = 4
)

// userTimeout is how long bytes may stay unacknowledged. Clients and servers set the same.
var userTimeout = limits.FollowerSilence

// segment is what one write sends. Sequence numbers count segments, and not bytes.
type segment struct {
	data     []byte
	syn, fin bool
}

type packet struct {
	sequence, acknowledges int
	segments               []segment
	reset                  bool
}

func (p *packet) opens() bool { return len(p.segments) > 0 && p.segments[0].syn && p.acknowledges == 0 }

// socket is one end of a connection.
type socket struct {
	w           *world
	name        string // of the connection
	here, there machine
	peer        *socket // nil until the other machine has got the SYN
	notify      func()  // tells the program to look at in, eof and err

	unacknowledged []segment
	oldest         int // the number of the first of those
	unsent         int // the number of the first segment that has never left
	received       int
	repeats        int           // since progressAt
	progressAt     time.Duration // when the oldest segment became that
	timer          int           // the number of the only timer that counts

	in          []byte // what the program has not read
	established bool
	eof         bool
	err         error

	shut, closed bool // the program has closed the sending side, or both
	abortive     bool // SO_LINGER is 0
	// dropped is set when the kernel has forgotten the connection. Nothing of its bytes leaves after droppedAt.
	dropped   bool
	droppedAt time.Duration
	blocked   bool // a firewall drops its packets for good
}

func (w *world) connect(from, to machine, notify func()) *socket {
	name := fmt.Sprintf("%v-%v#%d", from, to, len(w.network.sockets))
	s := &socket{w: w, name: name, here: from, there: to, notify: notify}
	w.network.sockets = append(w.network.sockets, s)
	s.note("dials")
	s.push(segment{syn: true})
	return s
}

func (s *socket) isTunnel() bool { return s.here.isMember() && s.there.isMember() }

// note adds to the trace what this end of a client's connection does.
func (s *socket) note(format string, args ...any) {
	if !s.isTunnel() {
		s.w.note(max(s.here, s.there), "%s: %v "+format, append([]any{s.name, s.here}, args...)...)
	}
}

func (s *socket) write(b []byte) {
	if len(b) > 0 && !s.shut {
		s.push(segment{data: bytes.Clone(b)})
	}
}

func (s *socket) push(g segment) {
	if s.dropped {
		return
	}
	if s.unacknowledged = append(s.unacknowledged, g); len(s.unacknowledged) == 1 {
		s.progressAt = s.w.now()
		s.setTimer()
	}
	if s.repeats == 0 {
		s.sendFrom(s.unsent)
	}
}

func (s *socket) sendFrom(sequence int) {
	s.unsent = s.oldest + len(s.unacknowledged)
	s.send(packet{sequence: sequence, segments: s.unacknowledged[sequence-s.oldest:]})
}

func (s *socket) repeatTime() time.Duration {
	first := repeatTimeMin + 3*s.w.plan.latency
	switch {
	case s.unacknowledged[0].syn:
		return second << max(s.repeats-steadySYNs, 0)
	case s.w.plan.eagerTCP:
		return first
	}
	return first << s.repeats
}

func (s *socket) setTimer() {
	s.timer++
	timer, giveUpAt := s.timer, s.progressAt+userTimeout
	s.w.at(min(s.w.now()+s.repeatTime(), giveUpAt), func() {
		switch {
		case s.timer != timer || s.dropped:
		case s.w.now() >= giveUpAt:
			s.fail(syscall.ETIMEDOUT)
		default:
			s.repeats++
			s.send(packet{sequence: s.oldest, segments: s.unacknowledged[:s.unsent-s.oldest]})
			s.setTimer()
		}
	})
}

func (s *socket) send(p packet) {
	if s.blocked || p.reset && s.w.plan.losesResets && s.w.random.IntN(2) == 0 {
		return
	}
	if !p.reset {
		p.acknowledges = s.received
	}
	s.w.carry(s.here, s.there, func() {
		switch {
		case p.opens() && (s.peer == nil || s.peer.dropped):
			s.accept(p)
		case s.peer != nil:
			s.peer.arrive(p)
		}
	})
}

// accept handles the SYN of s on the other machine, which refuses it unless a server runs there.
func (s *socket) accept(syn packet) {
	peer := &socket{w: s.w, name: s.name, here: s.there, there: s.here, peer: s}
	s.peer = peer
	s.w.network.sockets = append(s.w.network.sockets, peer)
	if !s.w.members[s.there].listen(peer) {
		peer.drop()
		peer.arrive(syn)
		return
	}
	peer.received = 1
	peer.push(segment{syn: true})
}

func (s *socket) arrive(p packet) {
	switch {
	case s.dropped && p.reset:
	case s.dropped:
		s.send(packet{reset: true, sequence: p.acknowledges})
	case p.reset && !s.established:
		s.fail(syscall.ECONNREFUSED)
	case p.reset && p.sequence == s.received:
		s.fail(syscall.ECONNRESET)
	case p.reset:
		s.send(packet{}) // the challenge of RFC 5961, which a peer that is gone answers with the right number
	default:
		wasEstablished, before := s.established, s.received
		s.takeSegments(p)
		if s.dropped {
			return
		}
		s.takeAcknowledgement(p.acknowledges)
		if len(p.segments) > 0 {
			s.send(packet{})
		}
		if s.established && !s.closed && (!wasEstablished || s.received > before) {
			s.notify()
		}
	}
}

func (s *socket) takeSegments(p packet) {
	for i, g := range p.segments {
		if p.sequence+i != s.received {
			continue
		}
		if s.closed && g.data != nil {
			s.reset()
			return
		}
		s.received++
		s.in = append(s.in, g.data...)
		s.eof = g.fin
	}
}

func (s *socket) takeAcknowledgement(next int) {
	if next <= s.oldest {
		return
	}
	wasStalled := s.repeats > 0
	s.unacknowledged = s.unacknowledged[next-s.oldest:]
	s.oldest = next
	s.repeats = 0
	s.progressAt = s.w.now()
	s.established = true
	if s.timer++; len(s.unacknowledged) == 0 {
		return
	}
	s.setTimer()
	if wasStalled {
		s.sendFrom(s.oldest)
	}
}

func (s *socket) drop() {
	if !s.dropped {
		s.dropped, s.droppedAt = true, s.w.now()
	}
}

func (s *socket) fail(err error) {
	s.drop()
	if s.err = err; !s.closed {
		s.note("learns: %v", err)
		s.notify()
	}
}

func (s *socket) closeWrite() {
	if !s.shut && !s.dropped {
		s.note("closes")
		s.push(segment{fin: true})
	}
	s.shut = true
}

func (s *socket) close() {
	switch {
	case s.closed:
	case !s.established:
		s.drop()
	case s.abortive || len(s.in) > 0:
		s.reset()
	default:
		s.closeWrite()
	}
	s.closed = true
}

func (s *socket) reset() {
	if !s.dropped {
		s.note("resets")
		s.send(packet{reset: true, sequence: s.unsent})
	}
	s.drop()
	s.closed = true
}
