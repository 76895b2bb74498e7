package container

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unsafe"
)

type testMap struct{ *KeyMap[uint32, int] }

func newTestMap() testMap { return testMap{NewKeyMap[uint32, int]()} }

func (m testMap) add(key []byte) uint32  { return m.Add(m.Hash(key), key) }
func (m testMap) find(key []byte) uint32 { return m.Find(m.Hash(key), key) }

func nthKey(i int) []byte { return fmt.Appendf(nil, "key-%d%s", i, strings.Repeat("x", i%3*50)) }

func TestAKeyMapFindsWhatAMapFinds(t *testing.T) {
	const keys = 20_000
	random, m, ids := rand.New(rand.NewPCG(1, 1)), newTestMap(), map[int]uint32{}
	most := 0
	for _, percent := range []int{90, 50, 10, 60, 5, 100, 0} {
		for _, i := range random.Perm(keys) {
			if wanted := random.IntN(100) < percent; wanted && ids[i] == 0 {
				ids[i] = m.add(nthKey(i))
				*m.At(ids[i]) += i // a new record is zero
			} else if !wanted && ids[i] != 0 {
				m.Remove(ids[i])
				delete(ids, i)
			}
		}
		for i := range keys {
			if id := m.find(nthKey(i)); id != ids[i] || id != 0 && *m.At(id) != i || m.Len() != len(ids) {
				t.Fatalf("key %d has ID %d, want %d; %d keys, want %d", i, id, ids[i], m.Len(), len(ids))
			}
		}
		most = max(most, len(m.index.segments))
	}
	if left := len(m.index.segments); most <= left || left != 1<<keptDepth {
		t.Errorf("%d segments at most, %d for no key", most, left)
	}
}

func TestKeysThatAreGoneDoNotMakeTheIndexGrow(t *testing.T) {
	const keys = 50_000
	for _, live := range []int{300, segmentFull - 1} {
		m := newTestMap()
		for i := range keys + live {
			if i >= live {
				m.Remove(m.find(nthKey(i - live)))
			}
			if i < keys {
				m.add(nthKey(i))
			}
			if n := len(m.index.segments); n != 1 {
				t.Fatalf("%d segments for %d keys at a time", n, live)
			}
		}
		if s := m.index.segments[0]; *s != (segment{}) {
			t.Errorf("after %d keys at a time the segment is not empty: %+v", live, s)
		}
	}
}

func TestAWaveOfKeysDoesNotResizeTheIndexAgain(t *testing.T) {
	hashOf := func(id uint32) uint64 { return uint64(id) * 0x9e3779b97f4a7c15 }
	x := NewIndex(hashOf)
	wave := func() {
		for _, change := range []func(uint64, uint32){x.Add, x.Remove} {
			for id := uint32(1); id <= 8*chunkLen; id++ {
				change(hashOf(id), id)
			}
		}
	}
	if n := testing.AllocsPerRun(5, wave); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestGrowthMovesOneSegmentAtATime(t *testing.T) {
	m := newTestMap()
	segments := func() int { return len(slices.Compact(slices.Clone(m.index.segments))) }
	for i := range 30_000 {
		before := segments()
		m.add(nthKey(i))
		if segments() > before+1 {
			t.Fatalf("key %d makes %d segments of %d", i, segments(), before)
		}
	}
}

// A segment does not merge with a part of its other half.
func TestIndexMergesOnlyWholeHalves(t *testing.T) {
	hashOf := func(id uint32) uint64 { return (uint64(id%4)<<62 | uint64(id)*0x9e3779b97f4a7c15>>2) >> keptDepth }
	x := NewIndex(hashOf)
	var counts [4]uint32 // by the two bits of the hash below keptDepth
	resize := func(quarter, n uint32) {
		for counts[quarter] < n {
			counts[quarter]++
			x.Add(hashOf(4*counts[quarter]+quarter), 4*counts[quarter]+quarter)
		}
		for ; counts[quarter] > n; counts[quarter]-- {
			x.Remove(hashOf(4*counts[quarter]+quarter), 4*counts[quarter]+quarter)
		}
	}
	for quarter, n := range []uint32{100, 100, 400, 400} {
		resize(uint32(quarter), n)
	}
	if len(x.segments) != 4<<keptDepth || x.segments[0] != x.segments[1] || x.segments[2] == x.segments[3] {
		t.Fatal("the lower half is split, or the upper is not")
	}
	for quarter, n := range slices.Backward([]uint32{10, 10, segmentMerged/2 + 1, segmentMerged/2 + 1}) {
		resize(uint32(quarter), n)
	}
	for quarter, n := range counts {
		for id := 4*n + uint32(quarter); id >= 4; id -= 4 {
			if x.Find(hashOf(id), func(other uint32) bool { return other == id }) == 0 {
				t.Fatalf("ID %d is lost", id)
			}
		}
	}
}

func TestABucketIsACacheLine(t *testing.T) {
	if b, s := unsafe.Sizeof(bucket{}), unsafe.Sizeof(segment{}); b != bucketBytes || s != 4096 {
		t.Errorf("a bucket has %d bytes, a segment %d", b, s)
	}
}

func TestKeyMapStoresKeysOfEveryLength(t *testing.T) {
	m := newTestMap()
	key := func(n int) []byte { return bytes.Repeat([]byte{byte(n % 3)}, n/3+1) }
	var ids []uint32
	for n := range 3 * KeyLenMax {
		ids = append(ids, m.add(key(n)))
	}
	for n, id := range ids {
		if got := m.Bytes(id); id == 0 || !bytes.Equal(got, key(n)) || cap(got) != len(got) {
			t.Errorf("ID %d is %q with capacity %d, want %q", id, got, cap(got), key(n))
		}
	}
}

// A few different leases stay in the runs; many need the heap.
func TestADeadlineQueueIsSorted(t *testing.T) {
	for _, leases := range []int{1, 3, 2 * runsMax, 1000} {
		random, timers := rand.New(rand.NewPCG(1, 1)), map[uint32]*Timer[uint32]{}
		q := NewDeadlineQueue(func(id uint32) *Timer[uint32] { return timers[id] })
		for now := range uint64(20_000) {
			id := 1 + random.Uint32N(5000)
			if timers[id] != nil {
				q.Remove(id, timers[id])
				delete(timers, id)
			}
			if random.IntN(3) > 0 {
				timers[id] = &Timer[uint32]{At: now/4 + 1000*uint64(random.IntN(leases)), Seq: now}
				q.Add(id, timers[id])
			}
		}
		if few := q.heap.Len() < len(timers)/4; few != (leases < runsMax) {
			t.Errorf("%d leases: %d of %d timers are in the heap", leases, q.heap.Len(), len(timers))
		}
		want := slices.SortedFunc(maps.Keys(timers), func(a, b uint32) int {
			return cmp.Or(cmp.Compare(timers[a].At, timers[b].At), cmp.Compare(timers[a].Seq, timers[b].Seq))
		})
		now := timers[want[len(want)/2]].At
		var due []uint32
		q.EachDue(now, func(id uint32) bool {
			due = append(due, id)
			return q.frontier.Len() <= runsMax+heapArity*len(due) // it looks at little else
		})
		if n := slices.IndexFunc(want, func(id uint32) bool { return timers[id].At > now }); !slices.Equal(due, want[:n]) {
			t.Errorf("%d leases: %d are due, want the first %d in order", leases, len(due), n)
		}
		for _, id := range want {
			if q.First() != id {
				t.Fatalf("%d leases: %d is first, want %d", leases, q.First(), id)
			}
			q.Remove(id, timers[id])
		}
		if at, ok := q.Next(); ok {
			t.Errorf("%d leases: a timer at %d is left", leases, at)
		}
	}
}

func TestSlabFreesItsChunksAfterABurst(t *testing.T) {
	var s Slab[uint32, int]
	const n = 100 * chunkLen
	for range n {
		s.Add()
	}
	for id := uint32(101); id < n; id++ {
		s.Remove(id)
	}
	chunks := slices.DeleteFunc(slices.Clone(s.chunks), func(c []int) bool { return c == nil })
	if len(chunks) > sparesMax+2 || s.Len() != 101 {
		t.Errorf("%d chunks for %d records", len(chunks), s.Len())
	}
	if id, _ := s.Add(); id != 101 {
		t.Errorf("ID %d is not the lowest free one", id)
	}
}

func TestRemovingARecordTwicePanics(t *testing.T) {
	var s Slab[uint32, int]
	id, _ := s.Add()
	s.Remove(id)
	defer func() {
		if text, _ := recover().(string); !strings.Contains(text, "record 1 is freed twice") {
			t.Errorf("panic %q", text)
		}
	}()
	s.Remove(id)
}

func TestSlabReusesAFewFreedChunksWithoutAllocating(t *testing.T) {
	var s Slab[uint32, int]
	var ids [8 * chunkLen]uint32
	swing := func() {
		for i := range ids {
			ids[i], _ = s.Add()
		}
		for _, id := range ids {
			s.Remove(id)
		}
	}
	if n := testing.AllocsPerRun(5, swing); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestAColumnHasMemoryOnlyWhereItHasValues(t *testing.T) {
	var c Column[uint32, uint32]
	const near, far = 1, 100*chunkLen + 1
	c.Set(far, 7)
	c.Set(far+1, 8)
	c.Clear(far)
	if c.At(near) != 0 || c.At(far) != 0 || c.At(far+1) != 8 || c.At(2*far) != 0 {
		t.Fatalf("values %d, %d, %d and %d, want only the third, 8", c.At(near), c.At(far), c.At(far+1), c.At(2*far))
	}
	c.Clear(far + 1)
	if i := slices.IndexFunc(c.chunks, func(chunk *columnChunk[uint32]) bool { return chunk != nil }); i >= 0 {
		t.Errorf("chunk %d is left in an empty column", i)
	}
	if n := testing.AllocsPerRun(10, func() { c.Set(near, 9); c.Clear(near) }); n != 0 {
		t.Errorf("%v allocations for a value that comes and goes", n)
	}
}
