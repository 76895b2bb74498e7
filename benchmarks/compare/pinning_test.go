package main

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"ticketing/test/kit/need"
)

func TestPinningNeedsAProcessorForEachNodeAndOneForTheGenerator(t *testing.T) {
	for _, c := range []struct {
		cpus  []int
		nodes int
		want  string
	}{
		{[]int{0}, 1, "{[] []}"},
		{[]int{2, 5}, 1, "{[2] [5]}"},
		{[]int{0, 1, 2}, 1, "{[0 1] [2]}"},
		{[]int{0, 1, 2}, 3, "{[] []}"},
		{[]int{0, 1, 2, 3}, 3, "{[0 1 2] [3]}"},
		{[]int{0, 1, 2, 3, 4, 5, 6, 7}, 3, "{[0 1 2 3] [4 5 6 7]}"},
	} {
		if got := fmt.Sprint(place(c.cpus, c.nodes)); got != c.want {
			t.Errorf("%d nodes on %v: got %s, want %s", c.nodes, c.cpus, got, c.want)
		}
	}
}

// cpusOfAChild are the processors that a new process gets, as the kernel lists them.
func cpusOfAChild(t *testing.T) string {
	out, err := exec.Command("grep", "Cpus_allowed_list", "/proc/self/status").Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.Fields(string(out))[1]
}

// watchedNodes call a function in place of starting.
type watchedNodes struct {
	processes
	start func()
}

func (w *watchedNodes) StartAll() error {
	w.start()
	return nil
}

func TestServersAndGeneratorsStartOnTheirOwnProcessors(t *testing.T) {
	need.Program(t, "grep")
	cpus, err := allowedCPUs()
	if err != nil {
		t.Fatal(err)
	}
	all := cpusOfAChild(t)
	for _, mode := range []struct{ marked, unpinned bool }{{true, false}, {true, true}, {false, false}} {
		var ofServer, ofGenerator string
		c := &comparison{unpinned: mode.unpinned}
		s := &server{pinned: mode.marked, create: func() (nodes, error) {
			return &watchedNodes{processes{addrs: []string{"one"}}, func() { ofServer = cpusOfAChild(t) }}, nil
		}}
		records, err := c.runPart(part{servers: []*server{s}, measure: func(p part) (results, error) {
			ofGenerator = cpusOfAChild(t)
			return results{c.record(p, s, "")}, nil
		}})
		if err != nil {
			t.Fatal(err)
		}
		want := mode.marked && !mode.unpinned && len(cpus) > 1
		if (ofServer != all) != want || (ofGenerator != all) != want || (ofServer != ofGenerator) != want || (records[0].Pinning() != "no") != want {
			t.Errorf("%+v: server on %s, generator on %s, recorded %v", mode, ofServer, ofGenerator, records[0].placement)
		}
		if got := cpusOfAChild(t); got != all {
			t.Errorf("%+v: the next part would have only %s of %s", mode, got, all)
		}
	}
}

func TestOnlyThePartsThatCompareSpeedArePinned(t *testing.T) {
	need.Slow(t)
	parts, err := new(comparison).choose(nil)
	parts = slices.DeleteFunc(parts, func(p part) bool { return !p.servers[0].pinned })
	if got := partNames(parts); err != nil || got != "headline rivals-go rivals-java rivals-python rivals-typescript watchers watch-libraries" {
		t.Errorf("got %s, error %v", got, err)
	}
}
