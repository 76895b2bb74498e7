package node

import (
	"fmt"
	"slices"
	"testing"

	"ticketing/lock"
	"ticketing/node/edge"
	"ticketing/node/exchange"
	"ticketing/proto"
	"ticketing/proto/wire3"
)

// decide is the sequencer's part of a round, with a disk that takes no time.
func (r *replica) decide() {
	r.node.EndRound(r.now, &r.out)
	r.node.Persisted(r.out.Writes[len(r.out.Writes)-1].Seq)
	r.node.EndRound(r.now, &r.out)
}

// quickRound is a round whose answers nobody reads.
func (r *replica) quickRound() {
	r.submit()
	r.decide()
	r.edge.Deliver(&r.out.Deliveries[0])
	r.edge.VisitChanged((*edge.Conn).Sent)
}

func newBenchReplica(b *testing.B, count int) (r *replica, keys [][]byte) {
	r = newReplica(b, func(c *Config) { c.MaxInflight, c.Settings.MaxKeys = count, uint32(count) })
	for i := range count {
		keys = append(keys, fmt.Appendf(nil, "bench:%016x", i))
	}
	b.Cleanup(func() {
		if c := r.node.stats; c.Grants != uint64(b.N*count) || c.Releases != c.Grants {
			b.Errorf("%d grants and %d releases, want %d", c.Grants, c.Releases, b.N*count)
		}
	})
	b.ReportAllocs()
	return r, keys
}

// BenchmarkPairs measures an acquire and its release from frames to frames.
func BenchmarkPairs(b *testing.B) {
	note := []byte("worker pid 4711")
	for _, tc := range []struct {
		name             string
		codec            edge.Codec
		acquire, release func(b []byte, token uint64, key []byte) []byte
	}{
		{"wire2", jobs,
			func(b []byte, n uint64, key []byte) []byte { return proto.AppendAcquire(b, 0, 30, n, key) },
			proto.AppendRelease},
		{"detailed", jobs,
			func(b []byte, n uint64, key []byte) []byte {
				return proto.AppendAcquireDetailed(b, &proto.Request{LeaseMillis: 30_000, Owner: n, Limit: 1, Keys: key, Note: note})
			},
			proto.AppendRelease},
		{"wire3", edge.V3{},
			func(b []byte, n uint64, key []byte) []byte { return wire3.AppendAcquire(b, n, 0, 30, key) },
			func(b []byte, n uint64, key []byte) []byte { return wire3.AppendRelease(b, n, n, key) }},
	} {
		b.Run(tc.name, func(b *testing.B) {
			r, keys := newBenchReplica(b, 256)
			c, token := r.open(tc.codec), settings().TokenSeed+1
			var frames []byte
			round := func(request func([]byte, uint64, []byte) []byte) {
				frames = frames[:0]
				for i, key := range keys {
					frames = request(frames, token+uint64(i), key)
				}
				r.edge.Receive(c, frames)
				r.quickRound()
			}
			for b.Loop() {
				round(tc.acquire)
				round(tc.release)
				token += uint64(len(keys))
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*len(keys)), "ns/pair")
		})
	}
}

const benchEdges = 3

// BenchmarkSequencer measures the part that can't run in parallel. The last line has the
// fixed cost of a round and the cost of a command, from the smallest and largest batch.
func BenchmarkSequencer(b *testing.B) {
	sizes := []int{1, 4, 16, 64}
	smallest := 0.0
	for _, size := range sizes {
		b.Run(fmt.Sprint("batch=", size), func(b *testing.B) {
			whole := benchRounds(b, size)
			b.ReportMetric(whole, "ns/whole-round")
			switch {
			case size == 1:
				smallest = whole
			case size == slices.Max(sizes) && smallest > 0:
				command := (whole - smallest) / float64(benchEdges*(size-1))
				b.ReportMetric(smallest-benchEdges*command, "ns/round")
				b.ReportMetric(command, "ns/command")
			}
		})
	}
}

// benchRounds returns the nanoseconds of a round with size commands from each edge. They
// include encoding the commands, which is really the edges' work.
func benchRounds(b *testing.B, size int) float64 {
	r, keys := newBenchReplica(b, benchEdges*size)
	for range benchEdges - 1 {
		r.node.AddEdge()
	}
	round := func(command func(c lock.Conn, key []byte) []byte) {
		for e := range benchEdges {
			for slot, key := range keys[e*size:][:size] {
				conn := exchange.ConnID(1, e, slot)
				r.up.Extend(exchange.Origin{Ballot: r.node.lead.ballot, Conn: conn}, command(conn, key))
			}
			r.node.Submit(e, &r.up)
		}
		r.decide()
		for e := range r.out.Deliveries {
			r.out.Deliveries[e].Reset()
		}
	}
	token := settings().TokenSeed
	for b.Loop() {
		round(func(c lock.Conn, key []byte) []byte { return lock.AppendAcquire(r.up.Commands, c, 1, 0, 30, key) })
		round(func(c lock.Conn, key []byte) []byte { token++; return lock.AppendRelease(r.up.Commands, c, token, key) })
	}
	return float64(b.Elapsed()) / float64(2*b.N)
}
