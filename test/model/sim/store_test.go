package sim

import (
	"fmt"
	"testing"

	"ticketing/consensus"
	"ticketing/storage/storagetest"
	"ticketing/test/kit/need"
)

// suiteStore is a disk of the simulator as the suite of all stores sees it.
type suiteStore struct {
	d *disk
}

func (s suiteStore) Write(ws []consensus.Write) error {
	s.d.write(ws)
	return nil
}

func (s suiteStore) ReadChunk(gen uint64, index uint32) ([]byte, error) {
	data, ok := s.d.chunk(gen, index)
	if !ok {
		return nil, fmt.Errorf("there is no chunk %d of snapshot %d", index, gen)
	}
	return data, nil
}

func (s suiteStore) Close() error {
	s.d.close()
	return nil
}

func TestSimulatedDisksPassTheStoreSuite(t *testing.T) {
	for name, real := range map[string]bool{"plain": false, "beside the real one": true} {
		t.Run(name, func(t *testing.T) {
			storagetest.Run(t, func(*testing.T) storagetest.Disk {
				d := newDisk(real, 1)
				return func() (storagetest.Store, consensus.Recovered, [][]byte, error) {
					rec, chunks := d.open()
					return suiteStore{d}, rec, chunks, nil
				}
			})
		})
	}
}

// The real store must change nothing: neither what happens nor when.
func TestASimulationOnTheRealStoreIsTheSameSimulation(t *testing.T) {
	need.Slow(t)
	crashes := 0
	for seed := *firstSeed; seed < *firstSeed+need.Size[uint64](3, 8); seed++ {
		on := func(real bool) Result {
			return Run(seed, Options{params: func(p *Params) { p.RealStore = real }})
		}
		plain, real := on(false), on(true)
		if plain.Hash != real.Hash || real.Failed() {
			t.Errorf("seed %d: hash %016x on the plain image, %016x on the real store: %v",
				seed, plain.Hash, real.Hash, real.Failure)
		}
		crashes += real.Stats.Crashes
	}
	if crashes == 0 {
		t.Errorf("seed %d: no crash in any of the runs", *firstSeed)
	}
}

// A store that comes back with something else is noticed.
func TestAStoreThatForgetsIsNoticed(t *testing.T) {
	write := func(d *disk, slot consensus.Slot) {
		d.write([]consensus.Write{{Seq: uint64(slot), Entries: entriesFrom(slot, "x")}})
	}
	for name, spoil := range map[string]func(d *disk){
		"an entry":     func(d *disk) { d.image.put(consensus.Entry{Slot: 2}) },
		"a promise":    func(d *disk) { d.image.promised = consensus.Ballot{Round: 9, Node: 1} },
		"a commit":     func(d *disk) { d.image.commit = 1 },
		"a membership": func(d *disk) { d.image.membership = []byte("r") },
		"a snapshot": func(d *disk) {
			d.image.apply(&consensus.Write{Chunk: &consensus.Chunk{Gen: 1}})
			d.image.apply(&consensus.Write{Snapshot: &consensus.SnapshotMeta{Gen: 1, Slot: 1, Chunks: 1}})
		},
	} {
		d := newDisk(true, 1)
		d.open()
		write(d, 1)
		spoil(d)
		d.crash(newRNG(1, streamDisk))
		if violationOf(func() { d.open() }) == nil {
			t.Errorf("%s that the store does not have was not missed", name)
		}
		d.close()
	}
}

// violationOf returns what f fails with, nil if it does not.
func violationOf(f func()) (v *Failure) {
	defer func() {
		if r := recover(); r != nil {
			v = r.(*Failure)
		}
	}()
	f()
	return nil
}
