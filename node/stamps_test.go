package node

import (
	"fmt"
	"slices"
	"testing"

	"ticketing/internal/quota"
	"ticketing/lock"
	"ticketing/node/edge"
	"ticketing/proto"
)

// askTime returns the log time that c is told.
func (r *replica) askTime(c *edge.Conn) (stamp uint64) {
	r.t.Helper()
	r.edge.Receive(c, proto.AppendAskTime(nil, 7))
	r.settle()
	if _, err := fmt.Sscanf(r.lastAnswer(c), "C 7 %d", &stamp); err != nil {
		r.t.Fatalf("the answers are %q", r.got[c])
	}
	delete(r.got, c)
	return stamp
}

func TestAStampPutsAJobWhereItAskedForTheTime(t *testing.T) {
	r := newReplica(t)
	c, others := r.openForJobs(""), r.openForJobs("")
	r.sendS(others, job{number: 1, keys: "k", take: 1})
	r.sendS(others, job{number: 2, keys: "k", take: 1, waits: true})
	stamp := r.askTime(c)
	r.pass(second)
	r.sendS(others, job{number: 3, keys: "k", take: 1, waits: true})
	r.sendS(c, job{number: 4, keys: "k", take: 1, waits: true, stamp: stamp})
	r.release(others, "k", 1001)
	r.release(others, "k", 1002)
	r.settle()
	r.expect(c, "G 1003 4 k left 60000")
}

func TestTheLogTimeNeedsNoRightAndStaysOutOfTheLog(t *testing.T) {
	r := newReplica(t)
	r.edge.MaxLeaseMillis = 1000
	c := r.edge.Open(jobs, edge.Client{Rights: &team{"A", "a"}})
	r.sendS(c, job{number: 1, keys: "k", take: 1}) // it leaves its long lease in the edge's request
	before := r.askTime(c)
	r.pass(second)
	if after := r.askTime(c); after <= before || after != uint64(r.node.table.Stamp()) {
		t.Errorf("the time is %d and then %d, and the table has %d", before, after, r.node.table.Stamp())
	}
	if got := r.node.Status().Counts.Inspects; got != 0 {
		t.Errorf("%d inspects are counted", got)
	}
	if ops := r.loggedOps(); slices.Contains(ops, lock.OpInspect) || c.Inflight() != 0 {
		t.Errorf("the log has %q, and %d keys are in flight", ops, c.Inflight())
	}
}

// Its caller must hear that it is superseded. After "busy" it would ask again with a new number.
func TestNoQuotaRefusesTheRepeatOfASupersededWaiter(t *testing.T) {
	r := newReplica(t, func(c *Config) { c.Quotas = func() Quotas { return Quotas{"team": quota.Quota{Waiters: 1}} } })
	c := r.openForJobs("team")
	for _, j := range []job{{number: 1}, {number: 2, holderID: "p"}, {number: 3, holderID: "q"}, {number: 2, holderID: "p", try: 1}} {
		if j.number == 3 {
			r.sendO(c, 9, "p", "k")
			r.settle()
		}
		delete(r.got, c)
		j.keys, j.take, j.waits = "k", 1, true
		r.sendS(c, j)
		r.pass(second)
	}
	r.expect(c, "H 2 k superseded by 0 for 0 left 0")
}
