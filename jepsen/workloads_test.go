package jepsen

import (
	"io"
	"maps"
	"slices"
	"testing"

	"ticketing/jepsen/workload"
)

func TestWorkloadsThatNeedNewerRulesAreLeftOutWithTheReason(t *testing.T) {
	o := Options{Workloads: []string{"contend", workload.Pools, workload.HolderIDs}, Log: io.Discard}
	if possible, leftOut, err := possibleWorkloads(o, 5, false); !slices.Equal(possible, o.Workloads) || len(leftOut) > 0 || err != nil {
		t.Errorf("under rules 5: %q are possible, %q are left out: %v", possible, leftOut, err)
	}
	want := map[string]string{workload.Pools: "it requires rules 5", workload.HolderIDs: "it requires rules 5"}
	if possible, leftOut, err := possibleWorkloads(o, 4, false); !slices.Equal(possible, o.Workloads[:1]) || !maps.Equal(leftOut, want) || err != nil {
		t.Errorf("under rules 4: %q are possible, %q are left out: %v", possible, leftOut, err)
	}
	o.Workloads = o.Workloads[1:]
	if _, _, err := possibleWorkloads(o, 4, false); err == nil {
		t.Error("a run without any possible workload is not refused")
	}
}
