// Package memstore is the store of a member in memory. No process ever starts from it, and the replica has its own
// log and promise. So it keeps only what the replica reads back: the chunks of snapshots, for other members.
// It is not part of the Go API.
package memstore

import (
	"io/fs"
	"maps"
	"sync"

	"ticketing/consensus"
)

// Store is safe for concurrent use. The zero value is an empty store.
type Store struct {
	mu     sync.Mutex
	chunks map[chunkID][]byte
}

type chunkID struct {
	gen   uint64
	index uint32
}

// Write never fails. It keeps the data of chunks without copying it.
func (s *Store) Write(ws []consensus.Write) error {
	for i := range ws {
		if c := ws[i].Chunk; c != nil {
			s.add(c)
		}
		if active := ws[i].Snapshot; active != nil {
			s.keepOnly(active.Gen)
		}
	}
	return nil
}

func (s *Store) add(c *consensus.Chunk) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.chunks == nil {
		s.chunks = map[chunkID][]byte{}
	}
	s.chunks[chunkID{c.Gen, c.Index}] = c.Data
}

func (s *Store) keepOnly(gen uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.chunks, func(id chunkID, _ []byte) bool { return id.gen != gen })
}

// ReadChunk returns fs.ErrNotExist for a chunk that has been dropped. The caller must not change the data.
func (s *Store) ReadChunk(gen uint64, index uint32) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	data, ok := s.chunks[chunkID{gen, index}]
	if !ok {
		return nil, fs.ErrNotExist
	}
	return data, nil
}
