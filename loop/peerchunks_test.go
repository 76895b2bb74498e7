package loop

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"ticketing/consensus"
	"ticketing/test/kit/require"
)

func TestChunksAreReadOffTheLoop(t *testing.T) {
	ms := startMember(t, nil)
	ms.want(func(f *fakeMember) { f.reads = []consensus.ChunkRead{{Gen: 1, Index: 5}, {Gen: 2, Index: 6}} })
	chunks := func() (n int, here, gone []byte) {
		ms.fake.mu.Lock()
		defer ms.fake.mu.Unlock()
		return len(ms.fake.chunks), ms.fake.chunks[consensus.ChunkRead{Gen: 1, Index: 5}], ms.fake.chunks[consensus.ChunkRead{Gen: 2, Index: 6}]
	}
	require.Eventually(t, "both are answered", func() bool { n, _, _ := chunks(); return n == 2 })
	if _, here, gone := chunks(); !bytes.Equal(here, []byte{5}) || gone != nil {
		t.Errorf("read %v, and of what is gone %v", here, gone)
	}
}

func TestADamagedChunkEndsTheServer(t *testing.T) {
	ms := startMember(t, nil)
	ms.store.err = errors.New("the disk is worn out")
	ms.want(func(f *fakeMember) { f.reads = []consensus.ChunkRead{{Gen: 1}} })
	<-ms.Done()
	if err := ms.Err(); err == nil || !strings.Contains(err.Error(), "the disk is worn out") {
		t.Errorf("ended with %v", err)
	}
}
