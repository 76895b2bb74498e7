package memorycluster

import (
	"math"
	"time"

	"ticketing/lock"
	"ticketing/proto"
)

// firstJobSeed leaves the runs of the lower seeds as they are, because mutations are recorded with them.
const firstJobSeed = 10_000

// jobPool has the keys of the contenders, so jobs and plain locks get in each other's way.
const jobPool = "other shared"

// addJobs adds two jobs with two processes each, and a client that takes from their pool without a holder ID.
// A third of these runs begin with programs that know only rules 4. In another third, some machines keep those.
func (w *world) addJobs() {
	w.released = map[string]uint64{}
	for _, id := range []string{"build", "build", "deploy", "deploy", ""} {
		w.clients = append(w.clients, &client{habit: worksForAJob, job: id})
	}
	switch w.rng.IntN(3) {
	case 0:
		w.note("the machines get the new program one by one")
		for _, h := range w.hosts {
			h.newProgramAt = w.upTo(time.Minute)
		}
	case 1:
		w.note("the cluster stays on rules 4")
		w.staysOnRules4 = true
		for i, h := range w.hosts {
			if i == 0 || w.rng.IntN(2) == 0 { // the first is on every list
				h.newProgramAt = math.MaxInt64
			}
		}
	}
}

// newestRules are those of the program that h would start now.
func (w *world) newestRules(h *host) uint32 {
	if w.now < h.newProgramAt {
		return lock.ReleaseLaterVersion
	}
	return lock.Version
}

// nextJobFrame is nextFrame for a process of a job. It returns nil while the cluster has no job requests.
func (w *world) nextJobFrame(c *client, asked *request) []byte {
	if !c.codec.Jobs {
		return nil
	}
	if c.mustRelease {
		c.mustRelease = false
		c.validUntil = 0
		if c.job != "" {
			w.released[c.job] = max(w.released[c.job], c.token)
		}
		return proto.AppendRelease(nil, c.token, []byte(c.key))
	}
	asked.number = w.rng.Uint64()
	leaseMillis := uint32(asked.lease.Milliseconds())
	switch whim := w.rng.IntN(10); {
	case c.job != "" && whim < 2:
		asked.op = proto.OpFindHolder
		return proto.AppendFindHolder(nil, asked.number, []byte(c.job), []byte(jobPool))
	case c.job != "" && whim < 6:
		asked.op = proto.OpRenewHolder
		return proto.AppendRenewHolder(nil, asked.number, leaseMillis, []byte(c.job), []byte(jobPool))
	}
	asked.op = proto.OpAcquireJob
	asked.wait = pick(w, []time.Duration{0, 2 * time.Second})
	return proto.AppendAcquireJob(nil, &proto.Request{
		Owner: asked.number, WaitMillis: uint32(asked.wait.Milliseconds()), LeaseMillis: leaseMillis,
		Limit: 1, Keys: []byte(jobPool), Take: 1, HolderID: []byte(c.job),
	})
}

// judgeReceipt takes the answer to a job request that has got or found a grant.
func (w *world) judgeReceipt(c *client, asked *request, reply *proto.Reply, receipt *proto.Receipt) {
	if reply.Owner != asked.number {
		return // it answers a request that the client has given up
	}
	w.receipts++
	if asked.op == proto.OpAcquireJob && reply.Token <= asked.highest {
		w.fail("%w: token %d comes after %d", errUnsafe, reply.Token, asked.highest)
	}
	w.highest = max(w.highest, reply.Token)
	c.key = string(reply.Text)
	c.token = reply.Token
	c.mustRelease = asked.op == proto.OpFindHolder || c.job == ""
	if asked.op == proto.OpFindHolder {
		c.validUntil = 0
		return
	}
	asked.lease = time.Duration(receipt.RemainingMillis) * time.Millisecond
	w.hold(c, asked)
}

// relies reports whether c counts on its grant now. A release by any process of its job ends that.
func (w *world) relies(c *client) bool {
	return c.token != 0 && w.now < c.validUntil && (c.job == "" || c.token > w.released[c.job])
}
