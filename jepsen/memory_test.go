package jepsen

import (
	"io"
	"slices"
	"testing"
	"time"

	"ticketing/internal/api"
	"ticketing/jepsen/record"
)

func TestOnlyACutOfAllLinksSilencesAMajority(t *testing.T) {
	for _, size := range []int{3, 5} {
		for _, shape := range shapes {
			f := Fault{Kind: KindPartition, Shape: shape}
			silenced := silencedBy(f, []int{2}, size)
			if len(silenced) > size/2 != (shape == AllLinks) {
				t.Errorf("%s of %d nodes silences %v", shape, size, silenced)
			}
			for _, link := range f.Cuts(2, size) {
				if !slices.Contains(silenced, link[0]) && !slices.Contains(silenced, link[1]) {
					t.Errorf("%s of %d nodes silences %v, but cuts %v too", shape, size, silenced, link)
				}
			}
		}
	}
}

func TestALossLastsUntilANewClusterGrants(t *testing.T) {
	log := newEventLog(time.Now(), io.Discard)
	w := newMemoryWatch(log, time.Second, "old")
	leader := func(cluster string, grantsInS float64) api.Status {
		return api.Status{ClusterID: cluster, Role: "leader", Ready: true, Applied: 1, GrantsInS: grantsInS}
	}
	for i, step := range []struct {
		status api.Status
		over   int // losses
	}{
		{leader("old", 0), 0},
		{api.Status{ClusterID: "rival", Role: "candidate"}, 0},
		{leader("old", 0), 0}, // it was paused
		{leader("new", 0.5), 0},
		{leader("new", 0), 1},
		{leader("old", 0), 1},
		{api.Status{ClusterID: "rival", Role: "candidate"}, 1},
	} {
		w.observe(1, log.now(), &step.status)
		if over, _ := log.count(record.LossKind); over != step.over {
			t.Fatalf("after step %d, %d losses are over, want %d", i, over, step.over)
		}
	}
	if !w.isRepaired([]int{1}, map[int]api.Status{1: leader("new", 0)}) || w.isRepaired([]int{1}, map[int]api.Status{1: leader("old", 0)}) {
		t.Error("only a node in the new cluster is repaired")
	}
}

func TestOnlyANewProcessShowsThatAVoteIsBack(t *testing.T) {
	log := newEventLog(time.Now(), io.Discard)
	w, ready := newMemoryWatch(log, time.Second, "one"), api.Status{ClusterID: "one", Ready: true}
	w.noteStart(1)
	w.observe(1, -1, &ready)
	w.observe(1, int64(time.Hour), &api.Status{ClusterID: "one"})
	if w.isRepaired([]int{1}, map[int]api.Status{1: ready}) {
		t.Error("the node has no vote yet")
	}
	w.observe(1, int64(time.Hour), &ready)
	w.observe(1, int64(time.Hour), &ready)
	if votes, _ := log.count(record.VoteKind); votes != 1 {
		t.Errorf("the vote is recorded %d times", votes)
	}
}
