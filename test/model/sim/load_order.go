package sim

import "ticketing/proto"

// answerOrder checks the order of the answers to one name on one socket, which is the order in which the requests were decided.
//
//   - Renewals of held locks keep their order among themselves.
//   - A release does not overtake such a renewal. The gateway's callers are independent of each other, so they are exempt.
//   - All requests but renewals keep their order.
//
// Requests with one token keep their order too. loadConn.receive checks that, since it needs it to match the answers.
type answerOrder struct {
	// These are the highest numbers of the requests that have been answered.
	renewal uint64
	release uint64
	other   uint64
}

func (s *socket) orderOf(f *flow) *answerOrder {
	if s.orders[f] == nil {
		s.orders[f] = &answerOrder{}
	}
	return s.orders[f]
}

func (o *answerOrder) check(q *loadRequest) {
	switch {
	case q.op == proto.OpRenew && q.succeeded():
		o.checkRenewal(q)
	case q.op == proto.OpRenew: // its token holds nothing, so it need not count as a renewal
	case q.waits: // its answer comes when the key is free
	case q.busy(): // its answer need not wait for the log
	default:
		o.checkOther(q)
	}
}

func (o *answerOrder) checkRenewal(q *loadRequest) {
	if q.number < o.renewal {
		checkRenewalOrder.failf("a renewal of %v was overtaken by a later renewal on its connection", q.caller)
	}
	if q.number < o.release {
		checkRenewalOrder.failf("a renewal of %v was overtaken by a later release on its connection", q.caller)
	}
	o.renewal = q.number
}

func (o *answerOrder) checkOther(q *loadRequest) {
	if q.number < o.other {
		checkRequestOrder.failf("the request %c of %v was overtaken by a later acquire or release on its connection", q.op, q.caller)
	}
	o.other = q.number
	if q.op == proto.OpRelease && q.caller.conn != q.caller.run.gateway {
		o.release = max(o.release, q.number)
	}
}
