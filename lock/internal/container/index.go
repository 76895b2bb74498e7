package container

import "hash/maphash"

// Index is a hash set of IDs whose keys are stored elsewhere, at about 8 bytes an ID.
//
// It is a directory of small tables, the segments (extendible hashing): a full segment
// splits and two nearly empty ones merge, so no request waits for a whole table to be
// copied. Looking for a key that is not there costs one cache miss.
//
// Each index has its own seed, so that nobody can choose keys that collide. Nothing
// reveals the order of its IDs.
type Index[I ~uint32] struct {
	seed     maphash.Seed
	hashOf   func(I) uint64
	depth    uint       // bits of the hash that choose the segment
	deepest  int        // segments that use all those bits
	segments []*segment // 1<<depth of them; neighbours may be the same
	fetched  uint16     // keeps the compiler from dropping Prefetch's reads
}

// keptDepth is where segments stop merging, at 64 KiB in all. Pipelined clients acquire
// and release thousands of keys in turn, and each wave would split and merge them again.
const keptDepth = 4

// NewIndex returns an empty index. hashOf returns the hash that an ID was added with.
func NewIndex[I ~uint32](hashOf func(I) uint64) Index[I] {
	return Index[I]{seed: maphash.MakeSeed(), hashOf: hashOf, deepest: 1, segments: []*segment{new(segment)}}
}

// HashBytes returns this index's hash of a key.
func (x *Index[I]) HashBytes(key []byte) uint64 { return maphash.Bytes(x.seed, key) }

// HashNumber returns this index's hash of a numeric key.
func (x *Index[I]) HashNumber(key uint64) uint64 { return maphash.Comparable(x.seed, key) }

// HashValue is HashBytes for a key of any other type.
func HashValue[I ~uint32, K comparable](x *Index[I], key K) uint64 {
	return maphash.Comparable(x.seed, key)
}

func (x *Index[I]) segment(hash uint64) *segment {
	return x.segments[hash>>(64-x.depth)] // a shift by 64 gives 0
}

// Prefetch loads the buckets of hashes into the cache. Memory serves several reads
// in the time of one if they are issued together.
func (x *Index[I]) Prefetch(hashes []uint64) {
	if x.depth <= keptDepth { // all of it is in the cache
		return
	}
	sum := x.fetched
	for _, hash := range hashes {
		sum += x.segment(hash).buckets[home(hash)].passed
	}
	x.fetched = sum
}

// Find returns the ID with this hash that matches, or 0.
func (x *Index[I]) Find(hash uint64, matches func(I) bool) I {
	s := x.segment(hash)
	at := home(hash)
	for range segmentBuckets {
		b := &s.buckets[at]
		for hits := b.tagged(tag(hash)); hits != 0; hits = hits.others() {
			if id := I(b.ids[hits.first()]); matches(id) {
				return id
			}
		}
		if b.passed == 0 {
			break
		}
		at = after(at)
	}
	return 0
}

// Add adds an ID that is not in the index.
func (x *Index[I]) Add(hash uint64, id I) {
	s := x.segment(hash)
	for s.live >= segmentFull {
		x.split(hash, s)
		s = x.segment(hash)
	}
	s.add(hash, uint32(id))
}

// Remove removes an ID that is in the index.
func (x *Index[I]) Remove(hash uint64, id I) {
	s := x.segment(hash)
	s.remove(hash, uint32(id))
	if s.live < segmentSparse && s.depth > keptDepth {
		x.merge(hash, s)
	}
}
