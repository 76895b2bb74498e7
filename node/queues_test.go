package node

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"ticketing/lock"
	"ticketing/node/edge"
	"ticketing/node/exchange"
	"ticketing/proto"
	"ticketing/test/kit/need"
)

// holder is a connection with the locks that it holds.
type holder struct {
	conn   *edge.Conn
	keys   []string
	tokens []uint64
}

// newHolder takes so many locks on a new connection.
func (r *replica) newHolder(name string, locks int) *holder {
	h := &holder{conn: r.openNamed(name)}
	for i := range locks {
		h.keys = append(h.keys, fmt.Sprint("lock/", h.conn.ID(), "/", i))
		r.acquire(h.conn, h.keys[i], 0, 60, 1)
	}
	r.settle()
	h.tokens = make([]uint64, locks)
	for i := range locks {
		if _, err := fmt.Sscanf(r.got[h.conn][i], "A %d", &h.tokens[i]); err != nil {
			r.t.Fatalf("an acquire gets %q", r.got[h.conn][i])
		}
	}
	delete(r.got, h.conn)
	return h
}

// renew sends the renewals of the holder's locks from one index up to another.
func (r *replica) renew(h *holder, from, to int) {
	for i := from; i < to; i++ {
		r.keep(h.conn, h.keys[i], h.tokens[i], 60)
	}
}

func (r *replica) countRenewed(h *holder) (count int) {
	for _, answer := range r.got[h.conn] {
		if strings.HasPrefix(answer, "K ") {
			count++
		}
	}
	return count
}

// awaitRenewals runs rounds until each lock of h has been renewed.
func (r *replica) awaitRenewals(h *holder) {
	r.t.Helper()
	for range 10_000 {
		if r.countRenewed(h) == len(h.keys) {
			return
		}
		r.runRounds(1)
	}
	r.t.Fatalf("only %d of %d renewals succeed", r.countRenewed(h), len(h.keys))
}

func TestASmallHolderDoesNotWaitForLargeOnesOfItsName(t *testing.T) {
	r := overloaded(t, roomForStorm)
	small := r.newHolder("team", 5)
	var large []*holder
	for range 4 {
		large = append(large, r.newHolder("team", 2000))
	}
	for _, h := range large {
		r.renew(h, 0, len(h.keys))
	}
	r.runRounds(3)
	r.renew(small, 0, 5)
	r.awaitRenewals(small)
	for _, h := range large {
		if got := r.countRenewed(h); got > len(h.keys)/5 {
			t.Errorf("the small holder has waited for %d renewals of a large one", got)
		}
	}
}

func TestALargeHolderDoesNotWaitForAJobOfItsName(t *testing.T) {
	const locks, workers = 3000, 200
	for name, releases := range map[string]int{"it only renews": 0, "it also releases locks": 30} {
		t.Run(name, func(t *testing.T) {
			r := overloaded(t, roomForStorm)
			h := r.newHolder("team", locks)
			var job []*edge.Conn
			for range workers {
				job = append(job, r.openNamed("team"))
				r.flood(job[len(job)-1], 200)
			}
			for i := range locks {
				r.renew(h, i, i+1)
				if releases > 0 && i%(locks/releases) == 0 {
					r.release(h.conn, h.keys[i], h.tokens[i])
				}
			}
			r.awaitRenewals(h)
			answered := 0
			for _, c := range job {
				answered += len(r.got[c])
			}
			if answered > 2*locks {
				t.Errorf("%d renewals have waited for %d requests of the job", locks, answered)
			}
		})
	}
}

func TestAFloodOfRenewalsHarmsNoOtherName(t *testing.T) {
	const locks = 2000
	r := overloaded(t, roomForStorm)
	flooded, h := r.newHolder("flood", 1), r.newHolder("team", locks)
	var flood []*edge.Conn
	for range 100 {
		c := r.openNamed("flood")
		flood = append(flood, c)
		for range 200 {
			r.keep(c, flooded.keys[0], flooded.tokens[0], 60)
		}
	}
	r.renew(h, 0, locks)
	r.awaitRenewals(h)
	answered := 0
	for _, c := range flood {
		answered += len(r.got[c])
	}
	if answered > locks*5/4 {
		t.Errorf("%d renewals have waited for %d of another name", locks, answered)
	}
}

// The connection never stops renewing, so a release that also waited for later renewals would wait for ever.
func TestAReleaseWaitsOnlyForTheEarlierRenewalsOfItsOwnConnection(t *testing.T) {
	const locks, backlog = 20_000, 1000
	r := overloaded(t, roomForStorm)
	h, other := r.newHolder("team", locks), r.newHolder("team", 1)
	r.renew(h, 0, backlog)
	r.release(h.conn, h.keys[0], h.tokens[0])
	r.release(other.conn, other.keys[0], other.tokens[0])
	r.runRounds(6)
	r.expect(other.conn, fmt.Sprint("R ", other.tokens[0], " ", other.keys[0]))

	released := fmt.Sprint("R ", h.tokens[0], " ", h.keys[0])
	for sent := backlog; !slices.Contains(r.got[h.conn], released); sent += 200 {
		if r.countRenewed(h) > 2*backlog {
			t.Fatalf("the release has waited for %d renewals", r.countRenewed(h))
		}
		r.renew(h, sent, sent+200)
		r.release(h.conn, h.keys[sent], h.tokens[sent])
		r.runRounds(1)
	}
	r.settle()
	r.expectEmptyQueues()
}

func TestQueueingARenewalAllocatesNothingOfItsOwn(t *testing.T) {
	const renewals = 100
	var commands []byte
	for token := range uint64(renewals) {
		commands = lock.AppendKeep(commands, 1, 1000+token, 60, []byte("a key of a usual length"))
	}
	q := newQueues()
	b := &exchange.Batch{Origin: exchange.Origin{Conn: 1}, Renewals: true}
	allocations := testing.AllocsPerRun(100, func() { q.add(b, commands, (*lock.Sent).Renews) })
	if allocations > renewals/5 {
		t.Errorf("%d renewals take %.0f allocations", renewals, allocations)
	}
	if memory := q.memory(); memory > q.bytes*5/4 {
		t.Errorf("%d bytes of renewals take %d bytes of memory", q.bytes, memory)
	}
}

// callAs makes the next requests on a gateway's connection those of an HTTP caller with this secret's name.
func (r *replica) callAs(gateway *edge.Conn, name string) {
	r.edge.Receive(gateway, proto.AppendCaller(nil, &proto.Caller{Address: "192.0.2.1:7", SecretName: name}))
}

func TestAnHTTPCallerDoesNotWaitForTheRenewalsOfAnotherName(t *testing.T) {
	const backlog = 5000
	for name, send := range map[string]func(r *replica, quiet *holder){
		"a renewal": func(r *replica, quiet *holder) { r.renew(quiet, 0, 1) },
		"a release": func(r *replica, quiet *holder) { r.release(quiet.conn, quiet.keys[0], quiet.tokens[0]) },
	} {
		t.Run(name, func(t *testing.T) {
			r := overloaded(t, roomForStorm)
			large, quiet := r.newHolder("large", backlog), r.newHolder("quiet", 1)
			gateway := r.open(edge.Gateway{})
			large.conn = gateway
			quiet.conn = gateway
			r.callAs(gateway, "large")
			r.renew(large, 0, backlog)
			r.callAs(gateway, "quiet")
			send(r, quiet)
			r.settle()
			i := slices.IndexFunc(r.got[gateway], func(answer string) bool { return strings.HasSuffix(answer, quiet.keys[0]) })
			if i < 0 || i > backlog/10 {
				t.Errorf("it gets answer %d", i)
			}
			r.expectEmptyQueues()
		})
	}
}

// The second name's renewal would pass the first one's, since only the first name has a backlog.
func TestHTTPCallersOfTwoNamesRenewOneTokenInOrder(t *testing.T) {
	r := overloaded(t, roomForStorm)
	gateway := r.open(edge.Gateway{})
	h := r.newHolder("first", 1000)
	h.conn = gateway
	r.callAs(gateway, "first")
	r.renew(h, 0, 1000)
	r.callAs(gateway, "second")
	r.renew(h, 999, 1000)
	r.settle()
	last := fmt.Sprint("K ", h.tokens[999], " ", h.keys[999])
	if i := slices.Index(r.got[gateway], last); i != 999 {
		t.Errorf("the first answer for the last token is answer %d", i)
	}
}

// The queues get random requests, and are served at random times. Each request has a key of its own, which says when it was sent.
func TestTheQueuesKeepThePromisedOrders(t *testing.T) {
	random := rand.New(rand.NewPCG(need.Seed(t), 0))
	conns := []lock.Conn{1, 2, 3 | lock.GatewayConn}
	type stream struct {
		conn   lock.Conn
		token  uint64 // the requests with this token, or
		others bool   // all requests but renewals
	}
	for range 300 {
		q := newQueues()
		sent, served := 0, 0
		lastServed := map[stream]string{}
		serve := func() {
			r := q.root.next()
			for s := range lock.Commands(r.commands) {
				var streams []stream
				if s.Token != 0 {
					streams = append(streams, stream{conn: s.Conn, token: s.Token})
				}
				if !s.Renews() && s.Conn&lock.GatewayConn == 0 {
					streams = append(streams, stream{conn: s.Conn, others: true})
				}
				for _, id := range streams {
					if string(s.FirstKey) < lastServed[id] {
						t.Fatalf("in %+v, request %s has passed request %s", id, lastServed[id], s.FirstKey)
					}
					lastServed[id] = string(s.FirstKey)
				}
				served++
			}
			q.endTurn(r, nil)
		}
		for range 100 {
			b := exchange.Batch{Origin: exchange.Origin{Conn: conns[random.IntN(len(conns))]}}
			if b.Conn&lock.GatewayConn != 0 {
				b.Name = fmt.Sprint("team ", random.IntN(3))
			}
			var commands []byte
			for range 1 + random.IntN(4) {
				key := fmt.Appendf(nil, "%06d", sent)
				sent++
				token := 1 + random.Uint64N(12)
				switch random.IntN(4) {
				case 0:
					commands = lock.AppendAcquire(commands, b.Conn, 1, 0, 60, key)
				case 1:
					commands = lock.AppendRelease(commands, b.Conn, token, key)
				default:
					commands = lock.AppendKeep(commands, b.Conn, token, 60, key)
					b.Renewals = true
				}
			}
			q.add(&b, commands, func(s *lock.Sent) bool { return s.Renews() && random.IntN(10) > 0 })
			for q.root.ready() && random.IntN(2) == 0 {
				serve()
			}
		}
		for q.root.ready() {
			serve()
		}
		if served != sent || !q.empty() || q.memory() != 0 {
			t.Fatalf("%d of %d requests are served, and %d bytes of memory are left", served, sent, q.memory())
		}
	}
}
