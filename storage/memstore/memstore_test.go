package memstore

import (
	"errors"
	"io/fs"
	"testing"

	"ticketing/consensus"
	"ticketing/test/kit/require"
)

func TestASnapshotCanBeReadUntilTheNextIsActive(t *testing.T) {
	var s Store
	write := func(w consensus.Write) { require.NoError(t, s.Write([]consensus.Write{w})) }
	expect := func(gen uint64, index uint32, want string) {
		t.Helper()
		if got, err := s.ReadChunk(gen, index); string(got) != want || errors.Is(err, fs.ErrNotExist) != (want == "") {
			t.Errorf("chunk %d of generation %d is %q, %v; want %q", index, gen, got, err, want)
		}
	}
	expect(1, 0, "")
	write(consensus.Write{Chunk: &consensus.Chunk{Gen: 1, Data: []byte("first")}})
	write(consensus.Write{Chunk: &consensus.Chunk{Gen: 1, Index: 1, Data: []byte("second")}, Snapshot: &consensus.SnapshotMeta{Gen: 1}})
	write(consensus.Write{Chunk: &consensus.Chunk{Gen: 2, Data: []byte("abandoned")}})
	write(consensus.Write{Chunk: &consensus.Chunk{Gen: 3, Data: []byte("next")}})
	expect(1, 0, "first")
	expect(1, 1, "second")

	write(consensus.Write{Snapshot: &consensus.SnapshotMeta{Gen: 3}})
	expect(1, 0, "")
	expect(2, 0, "")
	expect(3, 0, "next")
}
