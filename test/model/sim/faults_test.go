package sim

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

func TestFaultScheduleDependsOnlyOnTheSeed(t *testing.T) {
	kinds := map[faultKind]int{}
	for seed := *firstSeed; seed < *firstSeed+100; seed++ {
		p := paramsOf(seed, &Options{})
		list := schedule(seed, &p)
		if !reflect.DeepEqual(list, schedule(seed, &p)) {
			t.Fatalf("seed %d: two schedules", seed)
		}
		var last Time
		for _, f := range list {
			if f.at < last || f.at >= p.Duration || f.host >= p.hostChoices() {
				t.Fatalf("seed %d: %v comes after %d, or too late, or hits nobody", seed, f, last)
			}
			last = f.at
			kinds[f.kind]++
		}
	}
	for k := range faultKinds {
		if kinds[k] == 0 {
			t.Errorf("seeds %d to %d: no %s in any of them", *firstSeed, *firstSeed+99, faultNames[k])
		}
	}
}

func TestEveryFaultAndCheckerIsInTheDocument(t *testing.T) {
	text, err := os.ReadFile("../../../docs/internals/SIMULATOR.md")
	if err != nil {
		t.Fatal(err)
	}
	names := faultNames[:]
	for _, c := range Checks {
		names = append(names, string(c))
	}
	for _, pattern := range []string{"always_*.go", "eventually_*.go", "finally_*.go"} {
		files, err := filepath.Glob(pattern)
		if err != nil || len(files) == 0 {
			t.Fatalf("%s: %v, %v", pattern, files, err)
		}
		for _, f := range files {
			names = append(names, "test/model/sim/"+f)
		}
	}
	for _, name := range names {
		if !strings.Contains(string(text), "`"+name+"`") {
			t.Errorf("docs/internals/SIMULATOR.md does not name %s", name)
		}
	}
}
