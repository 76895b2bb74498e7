package loop

import (
	"errors"
	"fmt"
	"io/fs"
	"sync"

	"ticketing/consensus"
)

// chunkReader reads chunks of this node's snapshot for other members, on a
// goroutine of its own: the loop does not wait for the disk.
type chunkReader struct {
	wanted chan consensus.ChunkRead
	end    sync.WaitGroup
}

func newChunkReader() *chunkReader {
	return &chunkReader{wanted: make(chan consensus.ChunkRead, chunkReadsMax)}
}

func (r *chunkReader) start(s *Server) {
	r.end.Go(func() {
		for want := range r.wanted {
			data, err := s.cfg.Store.ReadChunk(want.Gen, want.Index)
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				s.end(fmt.Errorf("read snapshot for another member: %w", err))
				continue
			}
			s.later(func() { s.replica.ChunkRead(want, data) })
		}
	})
}

// read reports whether the chunk will be read. The loop's goroutine.
func (r *chunkReader) read(want consensus.ChunkRead) bool {
	select {
	case r.wanted <- want:
		return true
	default:
		return false
	}
}

// stop is called when the loop has ended.
func (r *chunkReader) stop() {
	close(r.wanted)
	r.end.Wait()
}
