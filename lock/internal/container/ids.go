package container

import (
	"fmt"
	"math/bits"
)

// chunkLen is how many records are allocated together.
const (
	chunkBits  = 9
	chunkLen   = 1 << chunkBits
	chunkMask  = chunkLen - 1
	chunkWords = chunkLen / 64
)

// sparesMax is how many empty chunks are kept, so that a load which swings a little
// allocates nothing.
const sparesMax = 12

// idAllocator hands out the lowest free number, so that records gather in the low
// chunks and the high ones empty after a burst. Its caller owns the chunks' memory.
type idAllocator struct {
	chunks []chunkUse
	open   []uint64 // a bit for each chunk that has a free number
	empty  int      // chunks that exist and are not used
	used   int      // numbers in use
	lowest int      // no chunk below it has a free number
}

// chunkUse is which numbers of one chunk are in use.
type chunkUse struct {
	free   [chunkWords]uint64 // a bit for each free number
	full   uint8              // a bit for each word of free that is 0
	used   uint16
	exists bool // the caller has memory for it
}

// take returns a free number. If made is true, the caller must allocate its chunk.
func (n *idAllocator) take() (number uint32, made bool) {
	if n.lowest == len(n.chunks) || n.chunks[n.lowest].used == chunkLen {
		n.lowest = n.openChunk()
	}
	c := uint(n.lowest)
	use := &n.chunks[c]
	switch {
	case !use.exists:
		use.exists, made = true, true
	case use.used == 0:
		n.empty--
	}
	word := uint(bits.TrailingZeros8(^use.full)) % chunkWords
	bit := bits.TrailingZeros64(use.free[word])
	use.free[word] &= use.free[word] - 1 // clears the lowest bit that is set
	if use.free[word] == 0 {
		use.full |= 1 << word
	}
	use.used++
	n.used++
	if use.used == chunkLen {
		n.open[c/64] &^= 1 << (c % 64)
	}
	return uint32(c)<<chunkBits | uint32(word*64) | uint32(bit), made
}

// nextInUse returns the lowest number in use that is at least from, or 0.
func (n *idAllocator) nextInUse(from int) int {
	for ; from>>chunkBits < len(n.chunks); from = from&^63 + 64 {
		if used := ^n.chunks[from>>chunkBits].free[from&chunkMask/64] >> (from % 64); used != 0 {
			return from + bits.TrailingZeros64(used)
		}
	}
	return 0
}

// openChunk returns the lowest chunk with a free number.
func (n *idAllocator) openChunk() int {
	for i := n.lowest / 64; i < len(n.open); i++ {
		if n.open[i] != 0 {
			return i*64 + bits.TrailingZeros64(n.open[i])
		}
	}
	c := len(n.chunks)
	var use chunkUse
	for i := range use.free {
		use.free[i] = ^uint64(0)
	}
	if c == 0 { // 0 is no ID
		use.free[0], use.used = use.free[0]&^1, 1
	}
	n.chunks = append(n.chunks, use)
	if c/64 == len(n.open) {
		n.open = append(n.open, 0)
	}
	n.open[c/64] |= 1 << (c % 64)
	return c
}

// give frees a number. If that leaves too many empty chunks, the caller must free chunk drop.
func (n *idAllocator) give(number uint32) (drop int, dropped bool) {
	c := int(number >> chunkBits)
	use := &n.chunks[c]
	word, bit := number&chunkMask/64, number%64
	if use.free[word]&(1<<bit) != 0 {
		panic(fmt.Sprintf("BUG: lock: record %d is freed twice", number))
	}
	use.free[word] |= 1 << bit
	use.full &^= 1 << word
	if use.used == chunkLen {
		n.open[c/64] |= 1 << (c % 64)
		n.lowest = min(n.lowest, c)
	}
	use.used--
	n.used--
	if use.used > 0 {
		return 0, false
	}
	n.empty++
	if n.empty <= sparesMax {
		return 0, false
	}
	return n.dropHighest(), true
}

// dropHighest forgets the highest empty chunk: the lowest is used first.
func (n *idAllocator) dropHighest() int {
	c := len(n.chunks) - 1
	for !n.chunks[c].exists || n.chunks[c].used > 0 {
		c--
	}
	n.chunks[c].exists = false
	n.empty--
	return c
}
