package clientsim

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"time"
)

// Each of these draws from a random stream of its own, so that a plan without one fault or user keeps the others.
const (
	planStream = iota + 1
	userStream
	worldStream
	outageStream
	watcherStream
)

// Plan is all that a seed decides before its run begins.
type Plan struct {
	Seed uint64 // for what is drawn during the run

	latency time.Duration // one way, between a client and a member
	// eagerTCP repeats lost packets without backing off, so bytes that were stuck arrive just after a cut has healed.
	eagerTCP    bool
	losesResets bool // every second one

	faults    []fault
	users     []user
	usersStop time.Duration // no call begins after this, and every fault is over
}

// Draw returns the plan of a seed.
func Draw(seed uint64) *Plan {
	r := rand.New(rand.NewPCG(seed, planStream))
	p := &Plan{Seed: seed, latency: pick(r, millisecond/4, millisecond/4, 2*millisecond, 30*millisecond)}
	p.eagerTCP = r.IntN(3) == 0
	p.losesResets = r.IntN(4) == 0
	// Only after a minute has every client a connection to every member.
	calm := pick(r, 4*second, 12*second, 70*second)
	p.drawFaults(r, calm)
	p.drawOutage(rand.New(rand.NewPCG(seed, outageStream)), calm)
	p.drawUsers(r, calm)
	p.drawWatchers(rand.New(rand.NewPCG(seed, watcherStream)))
	return p
}

// drawFaults aims most faults at one client and at the leader, since it takes several in a row to defeat a client.
func (p *Plan) drawFaults(r *rand.Rand, calm time.Duration) {
	window := pick(r, 5*second, 15*second, 30*second)
	victim := r.IntN(clientCount)
	kinds := pick(r, allFaults, allFaults, cuts)
	for range 1 + r.IntN(4) {
		f := fault{kind: pick(r, kinds...), at: calm + between(r, 0, window), member: pick(r, 0, 0, 0, 0, 1, 2)}
		f.client = clientMachine(pick(r, victim, victim, r.IntN(clientCount)))
		anyLength := time.Duration(float64(300*millisecond) * math.Pow(130, r.Float64())) // up to 39 s
		f.lasts = pick(r, anyLength, between(r, 3*second, 8*second))
		p.faults = append(p.faults, f)
		p.usersStop = max(p.usersStop, f.at+max(f.lasts, restartTime)+3*second)
	}
}

// drawOutage gives some runs an outage of all members, which may outlast any lease.
func (p *Plan) drawOutage(r *rand.Rand, calm time.Duration) {
	if r.IntN(8) > 0 {
		return
	}
	f := fault{kind: killAllMembers, at: calm + between(r, 0, 15*second), lasts: between(r, 5*second, 2*longestLease)}
	p.faults = append(p.faults, f)
	p.usersStop = max(p.usersStop, f.at+f.lasts+longestLease+5*second) // work must outlast a lease that nobody renews
}

// drawUsers gives some clients users of only one role. Otherwise a busy neighbour would nearly always notice a fault for them.
func (p *Plan) drawUsers(r *rand.Rand, calm time.Duration) {
	for i := range clientCount {
		roles := pick(r, allRoles, allRoles, []role{pick(r, allRoles...)})
		for range pick(r, 1, 1, 2, 3, 5) {
			u := user{number: len(p.users) + 1, client: clientMachine(i), role: pick(r, roles...), seed: r.Uint64()}
			u.begins = pick(r, 1500*millisecond, calm-2*second)
			p.users = append(p.users, u)
		}
	}
}

func (p *Plan) String() string {
	network := []string{fmt.Sprintf("A round trip takes %v.", 2*p.latency)}
	if p.eagerTCP {
		network = append(network, "TCP does not back off.")
	}
	if p.losesResets {
		network = append(network, "Every second reset is lost.")
	}
	var users []string
	for _, u := range p.users {
		users = append(users, fmt.Sprintf("%s on %v", u.name(), u.client))
	}
	return fmt.Sprintf("%s The users are %s.", strings.Join(network, " "), strings.Join(users, ", "))
}

func between(r *rand.Rand, low, high time.Duration) time.Duration {
	return low + time.Duration(r.Int64N(int64(high-low)+1))
}

func pick[T any](r *rand.Rand, of ...T) T { return of[r.IntN(len(of))] }
