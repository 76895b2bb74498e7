// Package workload is the clients of a run with real processes: many at a time,
// each with a connection of its own over wire 2 or wire 3, raw, or calling the HTTP API,
// and the workloads that they carry out. What they ask and are answered, with the times of both, is the
// history that is judged afterwards.
//
// A client keeps nothing to itself: every request that it sends is in the
// history, also those whose outcome it never learns. It judges nothing and
// starts nothing; the servers are there, and may be killed, paused or cut off at
// any time, and so may the clients.
//
// Start reading at pool.go, then client.go (how one finds a leader, asks and
// waits), conn.go (one connection), protocol.go (what differs between wire 2
// and wire 3) and roam.go (relays). The workloads are in workloads.go, register.go, sharing.go, http.go, inspect.go and jobs.go.
package workload

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"hash/fnv"
	"math"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ticketing/jepsen/record"
	"ticketing/proto/wire3"
	"ticketing/test/kit/rawclient"
)

// Cluster is the servers, as clients see them: numbered from 1. Any goroutine
// calls it, at any time.
type Cluster interface {
	// Size is the number of nodes that are worth trying. It changes with the members.
	Size() int
	// Addr is the client address of node n, as it appears in redirects.
	Addr(n int) string
	// Dial connects to node n for wire 2. The connection must support SetLinger,
	// as TCP does.
	Dial(ctx context.Context, n int) (net.Conn, error)
	// DialWire3 is Dial for wire 3.
	DialWire3(ctx context.Context, n int) (net.Conn, error)
}

// Options say what a pool does.
type Options struct {
	// Seed decides what the clients draw. What comes of it depends on the
	// servers and on the machine too.
	Seed uint64
	// Start is the zero of all times in the history. It must hold a reading of
	// the monotonic clock, as time.Now's result does.
	Start time.Time
	// Names are the workloads, out of Names. The clients are dealt out to them in
	// turn.
	Names []string
	// Clients is how many work at a time.
	Clients int
	// Secret is what clients must know; nil: none.
	Secret []byte
	// Fingerprint identifies the servers in wire 3, as /status shows it.
	Fingerprint string
	// KeyPrefix begins every key, to keep clear of a cluster's other users.
	KeyPrefix string
	// OnlyVersion2 is for servers without wire 3. It rules out "sets".
	OnlyVersion2 bool
	// Relays lets some clients ask followers for relays. They often close their connections, which must release nothing.
	Relays bool
	// MaxLease, if not 0, shortens the longer leases. It must be at least MaxLeaseLeast.
	MaxLease time.Duration
	// Addrs has every client address that a node will have during the run, with the node's
	// number. It is needed only if the members change.
	Addrs map[string]int
	// DialHTTP connects to the HTTP address of node n. Only the workload HTTP needs it.
	DialHTTP func(ctx context.Context, n int) (net.Conn, error)
}

// Names are all workloads. Those that need the most clients come first.
var Names = []string{"contend", "handoff", "sets", Sharing, "waits", "short-leases", "register", "soak", HTTP, Inspect, Pools, HolderIDs}

// workload is one turn of what its clients do repeatedly. An error means that the turn
// was cut short.
type workload func(c *client) error

// makers make the workloads by their names.
var makers = map[string]func(pool *ClientPool, name string) workload{
	"contend":      onKeys(contendKeys, contend),
	"waits":        onKeys(waitsKeys, waits),
	"short-leases": onKeys(shortKeys, shortLeases),
	"register":     newRegister,
	"handoff":      onKeys(handoffKeys, handoff),
	"sets":         newSets,
	Sharing:        onKeys(sharingKeys, sharing),
	"soak":         onKeys(soakKeys, soak),
	HTTP:           onKeys(httpKeys, overHTTP),
	Inspect:        onKeys(1, inspects),
	Pools:          newPools,
	HolderIDs:      onKeys(1, holderIDs),
}

// ClientPool is clients at work. Any goroutine may call its methods.
type ClientPool struct {
	cluster  Cluster
	seed     uint64
	start    time.Time
	recorder recorder

	addrs        map[string]int
	secret       []byte
	fingerprint  wire3.Fingerprint
	keyPrefix    string
	onlyVersion2 bool
	hasRoamers   bool
	maxLease     uint16 // seconds; 0: no limit
	dialHTTP     func(ctx context.Context, n int) (net.Conn, error)

	clients  []*client
	extra    []*client    // the last of clients, if there are more than Options.Clients
	numbers  atomic.Int64 // the last client number given out
	conns    atomic.Int64 // the last connection number given out
	pauses   atomic.Int64 // calls of Pause
	troubled atomic.Int64
	lateness lateness

	stopping context.Context // done: no new requests
	stop     context.CancelFunc
	over     context.Context // done: no answer is waited for any more
	end      context.CancelFunc
	running  sync.WaitGroup // clients and readers
}

// Result is what came of the work.
type Result struct {
	Ops   []record.Op   // by Call
	Facts []record.Fact // by At
	// UnexpectedReplies are replies that answer nothing that was asked, or that no server
	// may give to these clients, in words. A right server gives none.
	UnexpectedReplies []string
}

// Start lets the clients begin. It panics on a workload that there is not, and
// without workloads, clients or a start. Stop must be called in the end.
func Start(g Cluster, o Options) *ClientPool {
	if len(o.Names) == 0 || o.Clients < 1 || o.Start.IsZero() {
		panic(fmt.Sprintf("BUG: a pool of %d clients with workloads %q from %v on", o.Clients, o.Names, o.Start))
	}
	fingerprint, err := hex.DecodeString(o.Fingerprint)
	if err != nil || len(fingerprint) != wire3.FingerprintBytes {
		panic(fmt.Sprintf("BUG: the fingerprint %q", o.Fingerprint))
	}
	c := &ClientPool{cluster: g, seed: o.Seed, start: o.Start, secret: o.Secret, fingerprint: wire3.Fingerprint(fingerprint)}
	c.keyPrefix, c.onlyVersion2, c.dialHTTP = o.KeyPrefix, o.OnlyVersion2, o.DialHTTP
	c.addrs, c.maxLease = o.Addrs, uint16(min(o.MaxLease/time.Second, math.MaxUint16))
	c.stopping, c.stop = context.WithCancel(context.Background())
	c.over, c.end = context.WithCancel(context.Background())
	works := map[string]workload{}
	for _, name := range o.Names {
		newWorkload, known := makers[name]
		if !known {
			panic(fmt.Sprintf("BUG: there is no workload %q", name))
		}
		works[name] = newWorkload(c, name)
	}
	dealt := map[string]int{}
	for k, name := range deal(o.Names, o.Clients) {
		c.clients = append(c.clients, newClient(c, k, name, works[name], c.versionOf(name, dealt[name])))
		dealt[name]++
	}
	c.extra = c.clients[o.Clients:]
	if o.Relays {
		c.chooseRoamers()
	}
	for _, each := range c.clients {
		c.running.Go(each.live)
	}
	return c
}

// extraClients are the workloads that get clients of their own beside others, which need all of
// theirs to fill queues and semaphores.
var extraClients = map[string]int{HTTP: httpClients, Inspect: inspectClients, Pools: poolsClients, HolderIDs: idsClients}

// deal returns the workload of each client.
func deal(names []string, clients int) (dealt []string) {
	others := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return extraClients[name] > 0 })
	if len(others) == 0 {
		others, names = names, nil
	}
	for k := range clients {
		dealt = append(dealt, others[k%len(others)])
	}
	for _, name := range names {
		dealt = append(dealt, slices.Repeat([]string{name}, extraClients[name])...)
	}
	return dealt
}

// versionOf alternates wire 2 and wire 3 among a workload's clients, so that both
// compete for the same keys.
func (c *ClientPool) versionOf(workload string, place int) rawclient.Version {
	if c.onlyVersion2 || slices.Contains([]string{Sharing, Inspect, Pools, HolderIDs}, workload) {
		return rawclient.V2
	}
	if workload == "sets" && place%setsGroup < setsGroup-1 {
		return rawclient.V3
	}
	return rawclient.V2 + rawclient.Version((c.randomness("wires of "+workload).IntN(2)+place)%2)
}

// Kill resets the connection of client k, whose open requests become unknown. The client
// continues under a new identity. Kill returns false if it has no connection. k counts
// from 0 and is not its number in the history. One of the extra clients is hit too.
func (c *ClientPool) Kill(k int) bool {
	if len(c.extra) > 0 {
		c.extra[k%len(c.extra)].kill()
	}
	return c.clients[k].kill()
}

// Blackhole stops client k from reading and sending while its connection stays open, or
// lets it continue. Its requests still time out. This takes effect before Blackhole
// returns, except for a handshake in progress.
func (c *ClientPool) Blackhole(k int, on bool) { c.clients[k].blackhole(on) }

// HeldUp reports whether a black hole keeps client k from sending a request or reading
// an answer.
func (c *ClientPool) HeldUp(k int) bool { return c.clients[k].heldUp() }

// Troubled counts the requests so far that were rejected or unanswered.
func (c *ClientPool) Troubled() int64 { return c.troubled.Load() }

// Stop lets the clients send nothing more and waits for the answers to what is
// under way; when ctx is done the rest are unknown. Then all connections are
// closed. It is called once.
func (c *ClientPool) Stop(ctx context.Context) Result {
	c.stop()
	defer c.end()
	defer context.AfterFunc(ctx, c.end)()
	c.running.Wait()
	return c.recorder.result()
}

// now is the time since the start, in nanoseconds.
func (c *ClientPool) now() int64 { return int64(time.Since(c.start)) }

// randomness is a source of its own for each purpose.
func (c *ClientPool) randomness(purpose string) *rand.Rand {
	h := fnv.New64a()
	h.Write([]byte(purpose))
	return rand.New(rand.NewPCG(c.seed, h.Sum64()))
}

// recorder is where everything is written down.
type recorder struct {
	mu sync.Mutex
	// ops are in the order sent. They are pointers because growing a slice of millions
	// of values would stall every client.
	ops        []*record.Op
	facts      []record.Fact
	unexpected []string
}

// asked writes a request down and returns its place, before it is sent.
func (b *recorder) asked(o record.Op) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.ops = append(b.ops, &o)
	return len(b.ops) - 1
}

// settled replaces what is at a place, once its outcome is known or given up.
func (b *recorder) settled(place int, o record.Op) {
	b.mu.Lock()
	defer b.mu.Unlock()
	*b.ops[place] = o
}

func (b *recorder) fact(f record.Fact) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.facts = append(b.facts, f)
}

func (b *recorder) noteUnexpected(what string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.unexpected = append(b.unexpected, what)
}

func (b *recorder) result() Result {
	b.mu.Lock()
	defer b.mu.Unlock()
	slices.SortStableFunc(b.ops, func(x, y *record.Op) int { return cmp.Compare(x.Call, y.Call) })
	slices.SortStableFunc(b.facts, func(x, y record.Fact) int { return cmp.Compare(x.At, y.At) })
	return Result{b.copyOps(), b.facts, b.unexpected}
}

// copyOps holds mu.
func (b *recorder) copyOps() []record.Op {
	ops := make([]record.Op, len(b.ops))
	for i, o := range b.ops {
		ops[i] = *o
	}
	return ops
}
