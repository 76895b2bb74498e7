package jepsen

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// Draw makes the plan of a run: the same arguments give the same plan.
//
// A run is rounds of about half a minute. First each kind has a round of its own,
// in any order, and what is left combines them; in a run too short for that each
// round takes several kinds from the beginning. Each kind occurs if there is a
// round for it, and practically always if each round has to take no more than
// five; a kind that finds no room is left out.
//
// Progress is never made impossible for good. Any number of nodes may be down, cut
// off or without a disk at a time, since all of them come back, before the round
// settles, with everything that they had synced. Only a wipe, corruption, revert or change of
// the members takes that from a node, and nothing else in that round stops a process, a
// disk or a link, so that all others run until the store is replaced.
//
// kinds are not empty and each is there once. nodes is from 3 to 5, clients is how
// many are at work, and length is at least Shortest. Else Draw panics.
func Draw(seed uint64, length time.Duration, kinds []Kind, nodes, clients int, l Limits) Plan {
	if len(kinds) == 0 || nodes < nodesLeast || nodes > nodesMost || length < Shortest(l) || clients < 1 {
		panic(fmt.Sprintf("BUG: a plan of %v with %v for %d nodes and %d clients; at least %v, %d nodes and one client",
			length, kinds, nodes, clients, Shortest(l), nodesLeast))
	}
	d := &planner{Rand: rand.New(rand.NewPCG(seed, 0)), nodes: nodes, clients: clients, limits: l}
	n := min(int((length+roundTypical/2)/roundTypical), int(length/Shortest(l)))
	n = max(n, 1)
	p := Plan{Seed: seed, Length: length, Nodes: nodes, Settle: l.settle()}
	for i, hand := range d.assignKinds(kinds, n) {
		begin, end := length*time.Duration(i)/time.Duration(n), length*time.Duration(i+1)/time.Duration(n)
		p.Rounds = append(p.Rounds, d.round(begin.Truncate(time.Millisecond), end.Truncate(time.Millisecond), hand))
	}
	return p
}

// Shortest is the length of the shortest run that there is a plan for: one round.
func Shortest(l Limits) time.Duration { return l.faultsLeast() + l.settle() + calmLeast }

func (l Limits) settle() time.Duration { return settleFixed + settleElections*l.Election }

// outlast is longer than an election and a lease.
func (l Limits) outlast() time.Duration { return max(2*l.Election, l.Lease) + pauseMargin }

func (l Limits) faultsLeast() time.Duration { return max(faultsLeast, leadIn+l.outlast()) }

// length is the range of lengths of a kind of fault.
func (l Limits) length(k Kind) span {
	if k == KindPause || k == KindClient || k == KindClientPause {
		return span{l.outlast(), l.outlast() + 3*time.Second}
	}
	return lengths[k]
}

type planner struct {
	*rand.Rand
	nodes, clients int
	limits         Limits

	changes       []Change // that are still to be dealt; see deal
	interruptions []Interruption
}

// deal takes the next value from a deck, which it refills with all values in random order. So
// few faults cover every value.
func deal[T any](d *planner, deck *[]T, all []T) T {
	if len(*deck) == 0 {
		*deck = slices.Clone(all)
		d.Shuffle(len(all), func(i, j int) { (*deck)[i], (*deck)[j] = (*deck)[j], (*deck)[i] })
	}
	next := (*deck)[0]
	*deck = (*deck)[1:]
	return next
}

// assignKinds gives each of n rounds the kinds that it is to have.
func (d *planner) assignKinds(kinds []Kind, n int) [][]Kind {
	if n < len(kinds) && slices.Contains(kinds, KindMembers) {
		return d.assignWithMembers(kinds, n)
	}
	kinds = slices.Clone(kinds)
	d.Shuffle(len(kinds), func(i, j int) { kinds[i], kinds[j] = kinds[j], kinds[i] })
	if n < len(kinds) {
		return d.dealShort(kinds, n)
	}
	var hands [][]Kind
	for _, k := range kinds {
		hand := []Kind{k}
		if !k.needsAll() && d.IntN(2) == 0 {
			hand = append(hand, k)
		}
		hands = append(hands, hand)
	}
	for _, k := range kinds { // late links with each kind of failing disk; see cover
		if k.onDisk() && slices.Contains(kinds, KindSlowLinks) && len(hands) < n {
			hands = append(hands, []Kind{KindSlowLinks, k})
		}
	}
	for len(hands) < n {
		hands = append(hands, d.combine(kinds))
	}
	return hands
}

// assignWithMembers is assignKinds for too few rounds. Changes of the members fill a round, and
// get one only if the other kinds do not need it.
func (d *planner) assignWithMembers(kinds []Kind, n int) [][]Kind {
	others := slices.DeleteFunc(slices.Clone(kinds), func(k Kind) bool { return k == KindMembers })
	crowding := len(slices.DeleteFunc(slices.Clone(others), Kind.besideWipe))
	needed := (crowding + kindsPerRound - 1) / kindsPerRound
	if slices.ContainsFunc(others, Kind.wipes) {
		needed++
	}
	if n <= max(needed, 1) {
		return d.assignKinds(others, n)
	}
	return slices.Insert(d.assignKinds(others, n-1), d.IntN(n), []Kind{KindMembers})
}

// dealShort gives each kind to one of too few rounds: the one with the fewest,
// but beside a wipe only what may be there. In a single round a wipe would leave
// room for little else, so it is left out.
func (d *planner) dealShort(kinds []Kind, n int) [][]Kind {
	hands := make([][]Kind, n)
	wipes := d.IntN(n) // the round that has the wipe
	if !slices.ContainsFunc(kinds, Kind.wipes) {
		wipes = -1
	} else if n == 1 && slices.ContainsFunc(kinds, func(k Kind) bool { return !k.besideWipe() }) {
		kinds = slices.DeleteFunc(kinds, Kind.wipes)
		wipes = -1
	}
	// The kinds that fit into fewer rounds choose first.
	first := slices.DeleteFunc(slices.Clone(kinds), Kind.besideWipe)
	rest := slices.DeleteFunc(kinds, func(k Kind) bool { return !k.besideWipe() })
	for _, k := range append(first, rest...) {
		to := -1
		for i := range hands {
			fits := k.wipes() && i == wipes || !k.wipes() && (i != wipes || k.besideWipe())
			if fits && (to < 0 || len(hands[i]) < len(hands[to])) {
				to = i
			}
		}
		hands[to] = append(hands[to], k)
	}
	return hands
}

// combine draws the kinds of a round that has several.
func (d *planner) combine(kinds []Kind) []Kind {
	hand := []Kind{kinds[d.IntN(len(kinds))]}
	wipe := hand[0].needsAll()
	others := slices.DeleteFunc(slices.Clone(kinds), func(k Kind) bool {
		return k.needsAll() || wipe && !k.besideWipe()
	})
	for n := togetherLeast + d.IntN(togetherMost-togetherLeast+1); len(hand) < n && len(others) > 0; {
		hand = append(hand, others[d.IntN(len(others))])
	}
	return hand
}

// round draws a round from begin to end.
func (d *planner) round(begin, end time.Duration, hand []Kind) Round {
	most := min(calmMost, end-begin-d.limits.settle()-d.limits.faultsLeast())
	r := Round{Calm: end - d.between(span{calmLeast, most}), End: end}
	window := span{begin + leadIn, r.Calm - d.limits.settle()}
	wanted := d.wanted(hand)
	for range roundTries {
		if faults := d.place(wanted, window); len(faults) > len(r.Faults) {
			r.Faults = faults
		}
		if len(r.Faults) == len(wanted) {
			break
		}
	}
	cover(r.Faults)
	slices.SortStableFunc(r.Faults, func(a, b Fault) int { return cmp.Compare(a.From, b.From) })
	for i := range r.Faults {
		if f := &r.Faults[i]; f.Kind == KindMembers {
			f.Change, f.Interruption = deal(d, &d.changes, changes), deal(d, &d.interruptions, interruptions)
		}
	}
	return r
}

// cover stretches slow links over the disk faults of their round, where nothing
// clashes with that.
func cover(faults []Fault) {
	i := slices.IndexFunc(faults, KindSlowLinks.is)
	if i < 0 {
		return
	}
	others := slices.Delete(slices.Clone(faults), i, i+1)
	for _, f := range others {
		slow := faults[i]
		slow.From, slow.Until = min(slow.From, f.From), max(slow.Until, f.Until)
		if f.Kind.onDisk() && !slices.ContainsFunc(others, func(other Fault) bool { return clash(slow, other) }) {
			faults[i] = slow
		}
	}
}

// wanted are the kinds of the faults that a hand stands for, those first that may
// hit all nodes and so find room only as long as there is little else.
func (d *planner) wanted(hand []Kind) []Kind {
	var first, rest []Kind
	for _, k := range hand {
		switch k {
		case KindScript, KindUpgrade: // asked for by a flag of their own
			first = slices.Insert(first, 0, k)
		case KindKillAll, KindPower, KindKillMajority, KindStop:
			first = append(first, k)
		case KindMembers:
			rest = append(rest, slices.Repeat([]Kind{k}, changesPerRound)...)
		case KindClient:
			rest = append(rest, slices.Repeat([]Kind{k}, min(clientsAtOnce, d.clients))...)
		default:
			rest = append(rest, k)
		}
	}
	return append(first, rest...)
}

// place draws a fault for each of the kinds, as many as find room.
func (d *planner) place(kinds []Kind, window span) []Fault {
	var faults []Fault
	for _, k := range kinds {
		for range faultTries {
			f := d.fault(k, window)
			if !slices.ContainsFunc(faults, func(other Fault) bool { return clash(f, other) }) {
				faults = append(faults, f)
				break
			}
		}
	}
	return faults
}

// fault draws one within window.
func (d *planner) fault(k Kind, window span) Fault {
	f := Fault{Kind: k}
	room := window.most - window.least
	long := d.between(d.limits.length(k))
	switch k {
	case KindWipe:
		f = d.at(f, 1)
	case KindRevert:
		f.AtLeader = true
	case KindCopy:
		f = d.at(f, []int{1, 2, d.nodes}[d.IntN(3)])
	case KindKillMajority:
		f = d.at(f, d.nodes/2+1)
		f.Late = d.IntN(len(f.Nodes))
	case KindStop:
		f = d.at(f, []int{1, d.nodes/2 + 1, d.nodes}[d.IntN(3)])
	case KindCorrupt, KindMembers:
		f.Seed = d.Uint64()
	case KindRevertAllButOne:
		f.Seed, f.Paused = d.Uint64(), d.IntN(2) == 0
	case KindKill, KindPause, KindDiskFull, KindDiskFreeze:
		f = d.at(f, 1+d.IntN(4)/3)
	case KindPower: // of all nodes, too: what one has not synced another may still have
		f = d.at(f, 1+d.IntN(2)*(d.nodes-1))
		if d.IntN(2) == 0 {
			f.Stall = d.between(stallBefore)
		}
	case KindPartition, KindSlowLinks, KindResetLinks, KindSilentHop:
		f.Shape = shapes[d.IntN(len(shapes))]
		if k == KindSilentHop && d.IntN(2) == 0 {
			f.Shape = AllLinks // no majority is left unless members dial again
		}
		f.AtLeader = f.Shape.atLeader()
		if !f.AtLeader && f.Shape != AllLinks {
			f.Nodes = d.some(1)
		}
		if k == KindSlowLinks {
			f.Delay = d.between(linkDelay)
		}
	case KindLostPackets:
		f.Shape = AllLinks // a link between two followers may carry too few packets to lose one
		f.LossPercent = lossPercents[d.IntN(len(lossPercents))]
	case KindClock:
		f = d.at(f, 1)
		f.Rate = 1 + d.limits.Drift*(2*d.Float64()-1)
		if d.IntN(2) == 0 {
			f.Jump = d.between(span{0, d.limits.Jump})
		}
	case KindClient:
		f.Client = d.IntN(d.clients)
		if d.IntN(2) == 0 {
			long = 0
		}
	case KindWallClock:
		f.Jump = d.between(span{wallStepLeast, wallStepMost}) * time.Duration(2*d.IntN(2)-1)
	}
	long = min(long, room)
	f.From = d.between(span{window.least, window.most - long})
	f.Until = f.From + long
	return f
}

// at lets f hit n nodes: the leader, if one is enough and as chance will have it,
// or any.
func (d *planner) at(f Fault, n int) Fault {
	switch {
	case n == d.nodes:
	case n == 1 && d.IntN(2) == 0:
		f.AtLeader = true
	default:
		f.Nodes = d.some(n)
	}
	return f
}

// some draws n different nodes.
func (d *planner) some(n int) []int {
	nodes := d.Perm(d.nodes)[:n]
	for i := range nodes {
		nodes[i]++
	}
	slices.Sort(nodes)
	return nodes
}

// between draws a length, in whole milliseconds.
func (d *planner) between(s span) time.Duration {
	steps := int64((s.most-s.least)/time.Millisecond) + 1
	return s.least.Truncate(time.Millisecond) + time.Duration(d.Int64N(steps))*time.Millisecond
}
