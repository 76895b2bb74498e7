package sim

import (
	"ticketing/lock/lockmodel"
	"ticketing/proto"
	"ticketing/test/model/history"
)

// alwaysMatched checks, for one connection, that no answer can be matched to another request than
// its own. Most answers repeat their request's number. But in wire 2, a client gives R, K and N to
// its oldest unanswered release or renewal with that key and token. So the answers for a key and
// token must come in the order of the requests, and end at the first that is left out.
type alwaysMatched struct {
	byToken map[keyAndToken]*tokenRequests
	unknown map[uint64]bool // the tokens of the outcomes that a deposed leader has suppressed
}

type keyAndToken struct {
	key   string
	token uint64
}

// tokenRequests are the releases and renewals that a connection has carried for a key and token.
type tokenRequests struct {
	unanswered []*op // oldest first
	due        int   // how many of them have an answer on its way to the edge
	gap        bool  // the one after those will get none
}

// requestsOf returns nil unless r is matched by its order.
func (a *alwaysMatched) requestsOf(s *session, r *reply) *tokenRequests {
	if s.wire3 || r.Op != proto.ReplyReleased && r.Op != proto.ReplyKept && r.Op != proto.ReplyNotHeld {
		return nil
	}
	return a.requests(keyAndToken{r.Text, r.Token})
}

func (a *alwaysMatched) requests(id keyAndToken) *tokenRequests {
	if a.byToken == nil {
		a.byToken = map[keyAndToken]*tokenRequests{}
	}
	if a.byToken[id] == nil {
		a.byToken[id] = new(tokenRequests)
	}
	return a.byToken[id]
}

// sent takes each request of the client.
func (a *alwaysMatched) sent(s *session, o *op) {
	if !s.wire3 && !o.ByID() && (o.Kind == history.Release || o.Kind == history.Keep) {
		t := a.requests(keyAndToken{o.Key, o.Token})
		t.unanswered = append(t.unanswered, o)
	}
}

// admit takes an outcome that the sequencer sends to the edge, and reports whether the client may get it.
func (a *alwaysMatched) admit(s *session, o *lockmodel.Outcome) bool {
	t := a.requestsOf(s, s.replyFor(o))
	switch {
	case t == nil:
	case a.unknown[o.Token]:
		t.gap = true
		return false
	default:
		t.due++
	}
	return true
}

// suppress takes an outcome that the sequencer reports as unknown, because it is stale.
func (a *alwaysMatched) suppress(s *session, o *lockmodel.Outcome) {
	if a.unknown == nil {
		a.unknown = map[uint64]bool{}
	}
	a.unknown[o.Token] = true
	if t := a.requestsOf(s, s.replyFor(o)); t != nil {
		t.gap = true
	}
}

// replied takes each frame that is sent to s, and matches it as the client will.
func (a *alwaysMatched) replied(s *session, f *reply) {
	t := a.requestsOf(s, f)
	if t == nil || len(t.unanswered) == 0 || s.redirected { // after M or E, a client reads no further
		return
	}
	oldest := t.unanswered[0]
	if t.gap && t.due == 0 || len(t.unanswered) > 1 && !s.answers(oldest, f) {
		checkMatched.failf("%v sent c%d %v for a later request, but the client takes it for the answer to %v", s.host, s.client.id, *f, oldest)
	}
	t.unanswered = t.unanswered[1:]
	t.due--
}
