package container

// Slab stores records by ID. A record's address is valid until it is removed.
type Slab[I ~uint32, T any] struct {
	ids    idAllocator
	chunks [][]T // slices, since the nil check of an array pointer would touch another cache line
}

// At returns a record.
func (s *Slab[I, T]) At(id I) *T { return &s.chunks[id>>chunkBits][id&chunkMask] }

// Len is the number of records.
func (s *Slab[I, T]) Len() int { return s.ids.used }

// Add returns a new, zero record.
func (s *Slab[I, T]) Add() (I, *T) {
	id, made := s.ids.take()
	if made {
		s.chunks = setChunk(s.chunks, id, make([]T, chunkLen))
	}
	return I(id), s.At(I(id))
}

// Remove frees a record.
func (s *Slab[I, T]) Remove(id I) {
	var zero T
	*s.At(id) = zero
	if c, dropped := s.ids.give(uint32(id)); dropped {
		s.chunks[c] = nil
	}
}

// Walk calls f for up to most records, by ID, beginning at the ID from. It returns the ID of the next
// record, or 0 if there is none. f must not add or remove records.
func (s *Slab[I, T]) Walk(from, most int, f func(*T)) (next int) {
	for next = s.ids.nextInUse(max(from, 1)); next != 0 && most > 0; next = s.ids.nextInUse(next + 1) {
		f(s.At(I(next)))
		most--
	}
	return next
}

// setChunk stores the chunk that id is in.
func setChunk[C any](chunks []C, id uint32, chunk C) []C {
	if c := int(id >> chunkBits); c < len(chunks) {
		chunks[c] = chunk
		return chunks
	}
	return append(chunks, chunk)
}
