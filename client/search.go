package client

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"ticketing/internal/caller"
	"ticketing/proto"
)

// This file finds the leader while there is no current connection. The search has no goroutine of
// its own. Each request that waits for it takes the steps that are due at its own pace, so the most
// urgent one decides, and the search stands still when nobody needs it.

// search is the progress since a connection last worked. The pool's mu guards it.
type search struct {
	begun   bool          // it has taken a step
	beganAt time.Duration // its first

	// round is 0 for the first try. Each later round tries every endpoint once.
	round   int
	roundAt time.Duration
	jitter  float64 // for the pause before the next round
	tried   []*endpoint

	first  *endpoint // the presumed leader, which comes before the others; may be nil
	named  *endpoint // equals first if a server has said that first leads; otherwise nil
	leader *endpoint // the leader that a server has named last, or nil; unlike named, it is kept after it has been tried
	naming string    // a leader whose name is being looked up to find first, or ""
	listed string    // the last name of a leader that a lookup has resolved to one of the endpoints, or ""
	last   *endpoint // of the latest try; the next one goes on behind it

	// These two decide about a relay. Unlike leader, they are kept after it has failed.
	soughtName string    // the leader that a server has named last, or ""
	sought     *endpoint // that leader; nil if it is none of the endpoints

	dial   *attempt // the dial or probe that the search waits for before it tries the next endpoint, or nil
	dialAt time.Duration
	usedAt time.Duration // when the current connection became that

	keys        []string      // the keys of the last request that advanced the search; probes use them
	silentSince time.Duration // see passOverSilent; 0 if no answer has been late

	news     *news
	warnedAt time.Duration
}

// news wakes the requests that wait for the search.
type news struct {
	ready   chan struct{}
	failure error // of a server's dials or lookup, if that is the news; set before ready is closed
}

func (s *search) tell(failure error) {
	s.news.failure = failure
	close(s.news.ready)
	s.news = &news{ready: make(chan struct{})}
}

func (s *search) restart() {
	*s = search{last: s.last, usedAt: s.usedAt, news: s.news, warnedAt: s.warnedAt}
}

func (s *search) beginRound(round int, now time.Duration) {
	s.round, s.roundAt, s.jitter, s.tried = round, now, jitter(), nil
}

// forgetLeader is called when e has failed. If it was the leader, any other member may be the next.
func (s *search) forgetLeader(e *endpoint) {
	if s.leader == e {
		s.leader = nil
	}
}

// jitter returns the part of a pause that is not skipped. It keeps many clients from coming back at once.
func jitter() float64 { return 0.5 + rand.Float64()/2 }

// pace is how hard a request searches.
type pace struct {
	pause      time.Duration // between the beginnings of two rounds, at most
	headStart  time.Duration // before the next endpoint is tried beside a dial
	secondDial time.Duration // before the same endpoint is

	// A dial that has connected may wait behind the handshakes of a whole fleet, and more dials would slow them all.
	handshake time.Duration // how long to wait for such a dial, if that is longer than headStart or secondDial
	backwards bool          // the endpoints are tried in reverse order
}

// secondDialTo returns how old the latest dial or probe of e must be before another dial to e may begin.
func (p pace) secondDialTo(e *endpoint) time.Duration {
	if slices.ContainsFunc(e.dials, (*attempt).isConnected) {
		return max(p.secondDial, p.handshake)
	}
	return p.secondDial
}

// paceOf returns the pace of r. A caller is in a hurry. Work in the background has time until its
// deadline, and takes it, so that a fleet of holders does not trample a new leader.
func (p *pool) paceOf(r *request, now time.Duration) pace {
	if r.patient {
		pace := patientPace(r.deadline - now)
		if r.op == proto.OpKeep {
			pace.handshake, pace.backwards = (r.deadline-now)/3, p.searchesBackwards
		}
		return pace
	}
	pauses := p.search.round
	if len(p.endpoints()) < 2 { // the first try was a whole round
		pauses++
	}
	return pace{pause: backoff(pauses), headStart: dialHeadStart, secondDial: secondDialTime}
}

// patientPace is the pace of work in the background that has so much time left.
func patientPace(left time.Duration) pace {
	return pace{
		pause:      min(max(left/10, pauseMin), patientPauseMax),
		headStart:  min(max(left/3, dialHeadStart), patientHeadStartMax),
		secondDial: min(max(left/3, dialHeadStart), patientSecondDialMax),
	}
}

// backoff is a caller's longest pause after so many failures.
func backoff(failures int) time.Duration {
	if failures == 0 {
		return 0
	}
	return min(backoffMin<<min(failures-1, 10), backoffMax)
}

// connection waits for a current connection. It returns early when a server fails, so that r can
// record that, or give up. The search goes on where it was when r asks again.
func (p *pool) connection(ctx context.Context, r *request) (*conn, error) {
	if r.isForHeldLock() || caller.IsHolder(ctx) {
		p.holders.Add(1)
		defer p.holders.Add(-1)
	}
	for {
		p.mu.Lock()
		now := p.client.now()
		p.search.keys, p.searchedAt = r.keys, now
		wakeAt := p.advance(now, p.paceOf(r, now))
		cn, news := p.current.Load(), p.search.news
		warn := cn == nil && p.shouldWarn(r, now)
		p.mu.Unlock()
		if cn != nil {
			return cn, nil
		}
		if warn {
			p.client.log.alert("still looking for a lock server", "at", strings.Join(p.addresses(), ","), "error", p.explainTo(r, p.unanswered()))
		}
		if wakeAt <= now {
			continue
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(wakeAt - now):
		case <-news.ready:
			if news.failure != nil {
				return nil, news.failure
			}
		}
	}
}

// shouldWarn reports whether r's caller has waited for long, and is not about to get an error
// that says why. Only Dial and an acquire can wait that long. The caller holds mu.
func (p *pool) shouldWarn(r *request, now time.Duration) bool {
	s := &p.search
	if !r.onlyConnects() && r.op != proto.OpAcquire || now-max(s.beganAt, r.began) < quietSearchTime || r.deadline-now < answerTime {
		return false
	}
	// With one name for all members, neither a redirect nor the failure of one member has been logged.
	moved, _ := p.lastFailure.(movedError)
	logged := p.client.log.logger != nil && p.lastFailure != nil && !moved.mayBeListed
	if logged || s.warnedAt != 0 && now-s.warnedAt < logRepeatEvery {
		return false
	}
	s.warnedAt = now
	return true
}

// advance takes the steps that are due, and returns when the next one is due. The caller holds mu.
func (p *pool) advance(now time.Duration, pace pace) (wakeAt time.Duration) {
	s := &p.search
	for p.current.Load() == nil {
		if !s.begun {
			s.begun, s.beganAt = true, now
			s.beginRound(s.round, now)
		}
		if s.naming != "" {
			return now + lookupPatience
		}
		if s.dial != nil && !isClosed(s.dial.done) {
			if due := s.dialAt + p.headStart(pace); now < due {
				return due
			}
		}
		s.dial = nil
		e := p.nextEndpoint(pace)
		if e == nil && len(s.tried) > 0 {
			if due := s.roundAt + time.Duration(s.jitter*float64(pace.pause)); now < due {
				return due
			}
			s.beginRound(s.round+1, now)
			return now // the pace depends on the round
		}
		cn := p.usableConn(e, s.silentSince)
		if cn == nil {
			if p.isShortOfTime() {
				return now + dialHeadStart
			}
			if readyAt := p.lookUp(now, lookupLife); now < readyAt {
				return readyAt
			}
		}
		if e == nil { // no name has an address yet; a lookup that ends is news
			return now + max(pace.pause, dialHeadStart)
		}
		s.tried, s.last = append(s.tried, e), e
		switch running := p.youngestAttempt(e); {
		case cn != nil && e != s.named && cn.takesProbe(s.keys):
			s.dial, s.dialAt = p.startProbe(cn, s.keys), now
		case cn != nil:
			p.use(cn)
		case running == nil || now-running.beganAt >= pace.secondDialTo(e):
			s.dial, s.dialAt = p.startDial(e), now
		case e == s.first:
			s.dial, s.dialAt = running, now
		}
		s.first, s.named = nil, nil
	}
	return now
}

// headStart returns how long the search waits for its latest dial or probe. A dial that is in its handshakes gets
// pace.handshake only if it goes to the leader that a server has named, or if there is no spare to ask instead.
// The caller holds mu.
func (p *pool) headStart(pace pace) time.Duration {
	s := &p.search
	toLeader := s.leader != nil && slices.Contains(s.leader.dials, s.dial)
	hasSpare := slices.ContainsFunc(p.endpoints(), func(e *endpoint) bool { return p.usableConn(e, s.silentSince) != nil })
	if s.dial.isConnected() && (toLeader || !hasSpare) {
		return max(pace.headStart, pace.handshake)
	}
	if toLeader && !s.dial.isUnderWay() { // the leader may be cut off, and a relay takes time too
		return min(pace.headStart, relayAfter)
	}
	return pace.headStart
}

// isShortOfTime reports whether the process is behind with its work: a spare has unread bytes, or a dial waits for a
// processor. Catching up may find the leader, so the search begins no new dial meanwhile. The caller holds mu.
func (p *pool) isShortOfTime() bool {
	hasWaitingDial := func(e *endpoint) bool { return slices.ContainsFunc(e.dials, (*attempt).waitsForProcessor) }
	// Unless very many dials are under way, one with unread bytes is probably stuck in a callback of the application.
	if isCrowded() && slices.ContainsFunc(p.endpoints(), hasWaitingDial) {
		return true
	}
	for cn := range p.conns {
		if !cn.wasCurrent && hasUnread(cn.nc) {
			return true
		}
	}
	return false
}

// youngestAttempt returns the latest dial or probe of e that is under way, or nil. The caller holds mu.
func (p *pool) youngestAttempt(e *endpoint) *attempt {
	dial := e.youngestDial()
	if cn := p.probedConn(e); cn != nil && (dial == nil || dial.beganAt < cn.probe.beganAt) {
		return cn.probe
	}
	return dial
}

// nextEndpoint returns the endpoint to try now, or nil if the round is over. The caller holds mu.
func (p *pool) nextEndpoint(pace pace) *endpoint {
	s := &p.search
	if s.round == 0 && len(s.tried) > 0 {
		return nil
	}
	all := p.endpoints()
	if pace.backwards {
		slices.Reverse(all)
	}
	behind := slices.Index(all, s.last) + 1
	left := slices.DeleteFunc(slices.Concat(all[behind:], all[:behind]), func(e *endpoint) bool { return slices.Contains(s.tried, e) })
	if len(left) == 0 {
		return nil
	}
	if slices.Contains(left, s.first) {
		return s.first
	}
	return left[max(slices.IndexFunc(left, func(e *endpoint) bool { return p.usableConn(e, s.silentSince) != nil }), 0)]
}

// passOverSilent keeps the search from connections that have never had an answer, such as the spare,
// unless something has arrived there since a late request was sent. A firewall that has forgotten one
// connection has often forgotten all.
func (p *pool) passOverSilent(sentAt time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.search.silentSince = max(p.search.silentSince, sentAt)
}

// followRedirect goes on without a pause, because there is a leader. The caller holds mu.
func (p *pool) followRedirect(leader string) {
	p.search.round, p.search.dial = max(p.search.round, 1), nil
	p.aimAt(leader)
}

// aimAt has the search try next the leader that a server has named, if that is one of the endpoints.
// The caller holds mu.
func (p *pool) aimAt(leader string) {
	s := &p.search
	defer s.tell(nil)
	if leader != "" {
		s.soughtName, s.sought = leader, nil
	}
	if e := p.endpointOf(leader); e != nil {
		p.prefer(e)
		return
	}
	if leader == "" || !slices.ContainsFunc(p.servers, func(each *server) bool { return len(each.endpoints) > 1 }) {
		return
	}
	// One name may stand for all members, while servers name the leader by its own. So the client
	// finds it as fast as with a list, and still dials no address that it was not given.
	s.naming = leader
	p.client.workers.Go(func() {
		addresses := p.memberAddresses(leader)
		p.mu.Lock()
		defer p.mu.Unlock()
		if s.naming != leader {
			return
		}
		s.naming = ""
		matching := slices.DeleteFunc(p.endpoints(), func(e *endpoint) bool { return !slices.Contains(addresses, e.address) })
		if e := p.oneMachine(matching); e != nil {
			s.listed = leader
			p.prefer(e)
		}
		s.tell(nil)
	})
}

// prefer puts e first. If the round has tried it and failed, that is for the next round: members go on
// naming a dead leader for a while. The caller holds mu.
func (p *pool) prefer(e *endpoint) {
	s := &p.search
	s.first, s.named, s.leader = e, e, e
	s.sought = e
	if p.youngestAttempt(e) != nil {
		s.tried = slices.DeleteFunc(s.tried, func(tried *endpoint) bool { return tried == e })
	}
}

// followLeader handles the announcement, on from, that addr has become the leader. That need not be
// one of the Client's addresses: it may know the members by mapped ports, for example.
func (p *pool) followLeader(from *conn, addr string) {
	p.mu.Lock()
	named := p.endpointOf(addr)
	isNamed := func(cn *conn) bool {
		if leader := cn.relayedTo.Load(); leader != nil {
			return *leader == addr
		}
		return named != nil && cn.endpoint.server == named.server
	}
	if cn := p.current.Load(); cn == nil || named != nil && !isNamed(cn) {
		p.current.Store(nil)
		p.search.restart()
		p.search.first = from.endpoint
		p.aimAt(addr)
	}
	p.mu.Unlock()
	// Requests that wait at another server have to move. But the announcement may be out of
	// date, and leaving a live leader would cost them their positions in the queues.
	for _, cn := range p.openConns() {
		if !isNamed(cn) && cn.features.extended {
			cn.challenge()
		}
	}
}
