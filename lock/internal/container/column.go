package container

// Column is a field of a Slab's records that is 0 in most tables. It has memory only for the
// chunks in which some record has another value.
type Column[I, V ~uint32] struct {
	chunks []*columnChunk[V]
	spare  *columnChunk[V] // so that a value which comes and goes allocates nothing
}

type columnChunk[V ~uint32] struct {
	values []V
	used   int // values that are not 0
}

// At returns the value of a record.
func (c *Column[I, V]) At(id I) V {
	if i := int(id >> chunkBits); i < len(c.chunks) && c.chunks[i] != nil {
		return c.chunks[i].values[id&chunkMask]
	}
	return 0
}

// Set gives a record whose value is 0 another one.
func (c *Column[I, V]) Set(id I, value V) {
	i := int(id >> chunkBits)
	for len(c.chunks) <= i {
		c.chunks = append(c.chunks, nil)
	}
	if c.chunks[i] == nil {
		if c.spare == nil {
			c.spare = &columnChunk[V]{values: make([]V, chunkLen)}
		}
		c.chunks[i], c.spare = c.spare, nil
	}
	c.chunks[i].values[id&chunkMask] = value
	c.chunks[i].used++
}

// Clear undoes Set.
func (c *Column[I, V]) Clear(id I) {
	chunk := c.chunks[id>>chunkBits]
	chunk.values[id&chunkMask] = 0
	chunk.used--
	if chunk.used == 0 {
		c.chunks[id>>chunkBits], c.spare = nil, chunk
	}
}
