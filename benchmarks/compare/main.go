// Compare measures ticketd beside Redis, etcd, ZooKeeper and another ticketd on this machine.
// It appends every figure and its command to benchmarks/results, and generates
// benchmarks/RESULTS.md, the picture and the figures in README.md from that data.
// The script benchmarks/run builds it and describes its arguments; plan.go lists
// what is measured.
package main

import (
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	log.SetFlags(0)
	if err := run(os.Args[1:]); err != nil {
		log.Fatal("compare: ", err)
	}
}

func run(args []string) error {
	c := newComparison("bin", "benchmarks/out/scratch", fullSize, log.Printf)
	take := func(word string) bool {
		found := len(args) > 0 && args[0] == word
		if found {
			args = args[1:]
		}
		return found
	}
	onlyNeeds := take("needs")
	home, readme := "benchmarks", "README.md"
	if c.machine.Short = take("short"); c.machine.Short {
		c.size, home, readme = shortSize, "benchmarks/out/short", ""
	}
	c.unpinned = take("unpinned")
	var parts []part
	var action func() error
	var err error
	switch {
	case slices.Equal(args, []string{"draw"}):
		action = func() error { return errors.Join(draw(home, readme), drawFaults()) }
	case take("guard"):
		var plan guardPlan
		plan, err = planGuard(args, buildNamed)
		parts = c.guardParts(plan)
		action = func() error { return c.guard(plan) }
	case take("faults"):
		var plan faultPlan
		plan, err = planFaults(args)
		parts = plan.parts()
		action = func() error { return c.compareFaults(plan) }
	case slices.Equal(args, []string{"prune"}):
		action = func() error { return prune(home, readme) }
	case take("figure"):
		parts, err = c.chooseFigure(args)
		action = func() error { return c.run(parts, printRatios) }
	default:
		if len(args) == 0 {
			args = usualGroups
		}
		parts, err = c.choose(args)
		action = func() error { return c.runAndDraw(parts, home, readme) }
	}
	if err != nil {
		return err
	}
	if onlyNeeds {
		_, err := fmt.Println(strings.Join(needs(parts), " "))
		return err
	}
	return action()
}

// needs names the kinds of server and the languages in parts, for which benchmarks/run provides programs.
func needs(parts []part) (names []string) {
	for _, p := range parts {
		for _, s := range p.servers {
			names = append(names, s.target)
			if s.library != nil {
				names = append(names, s.library.language)
			}
			if s.stores.fileSystem != "" {
				names = append(names, s.stores.fileSystem)
			}
			if s.isThreeRedis() {
				names = append(names, "redis")
			}
			if s.proxy != "" {
				names = append(names, s.proxy)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (c *comparison) runAndDraw(parts []part, home, readme string) error {
	var saved results
	err := c.run(parts, func(records results) error {
		saved = append(saved, records...)
		return records.appendTo(home)
	})
	if len(saved) == 0 {
		return err
	}
	for _, line := range saved.againstBaseline() {
		c.logf("%s", line)
	}
	err = errors.Join(err, draw(home, readme))
	if c.machine.Short {
		c.logf("This was a short run: its figures are too rough to quote.")
	}
	c.logf("The results are in %s/RESULTS.md, the data and the picture in %[1]s/results.", home)
	return err
}

// usualGroups are those that the pages need most.
var usualGroups = []string{headline, "rivals", "peers", "applications", "fleet", "fleet-costs"}

// formerNames are those under which earlier releases measured the loads of a part or group, or the
// nearest ones.
var formerNames = map[string][]string{
	"mass-expiry": {"storm"},
	"rivals":      {"ordinary", "recommended"},
	rivalsGo: {"recommended-go", "ordinary-go", "ordinary-disk", "go-alone", "go-relay", "go-separate", "go-shared",
		"disk-switches", "disk-alone", "disk-separate", "disk-separate-redis", "go", "go-rueidis", "go-wire"},
	rivalsJava:   {"recommended-java", "ordinary-java", "java-one-key", "java"},
	rivalsPython: {"ordinary-python", "python-processes", "python"},
	headline:     {"hot"},
	"fast-disks": {"equal-files"},
	"memory":     {"latency", "timeouts"},
	"sizing":     {"held", "idle"},
	"fleet-go":   {"fleet-old-client", "fleet-old-server"},
}

func presentNames(names []string) []string {
	names = slices.Clone(names)
	for i, name := range names {
		for present, former := range formerNames {
			if slices.Contains(former, name) {
				names[i] = present
			}
		}
	}
	return names
}

// choose returns the named parts and groups.
func (c *comparison) choose(names []string) (chosen []part, err error) {
	runs, err := fleetRuns()
	if err != nil {
		return nil, err
	}
	if present := presentNames(names); !slices.Equal(present, names) {
		log.Printf("Some of these parts have been replaced, so this measures: %s", strings.Join(present, " "))
		names = present
	}
	var known []string
	for _, group := range []struct {
		name  string
		parts []part
	}{
		{headline, c.headlineParts()}, {"rivals", c.rivalParts()}, {"fast-disks", c.equalParts(fastExt4, fastXFS)},
		{"peers", c.parts()}, {"applications", c.applicationParts()}, {"baseline", c.baselineParts()}, {"cliffs", c.cliffParts()},
		{"fleet", c.fleetParts(fleetRows, runs)}, {"fleet-large", c.fleetParts(largeFleetRows, runs)}, {"fleet-costs", c.fleetCostParts(runs)},
		{"neighbours", c.neighbourParts()},
	} {
		known = append(known, group.name)
		for _, p := range group.parts {
			if !slices.Contains(known, p.name) {
				known = append(known, p.name)
			}
			if slices.Contains(names, group.name) || slices.Contains(names, p.name) {
				chosen = append(chosen, p)
			}
		}
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("unknown part %q: use short, unpinned, figure, draw, prune, guard, faults, or some of %s", name, strings.Join(known, ", "))
		}
	}
	return chosen, nil
}

// chooseFigure returns some whole parts, or one of throughputParts with only one of its loads.
func (c *comparison) chooseFigure(args []string) ([]part, error) {
	names := []string{"rivals", "fast-disks", fastExt4, fastXFS}
	for _, p := range slices.Concat(c.rivalParts(), c.applicationParts(), c.baselineParts(), c.neighbourParts()) {
		names = append(names, p.name)
	}
	isUnknown := func(name string) bool { return !slices.Contains(names, name) }
	if len(args) > 0 && !slices.ContainsFunc(presentNames(args), isUnknown) {
		return c.choose(args)
	}
	for _, p := range c.throughputParts() {
		for _, l := range shapes {
			if slices.Equal(args, []string{p.name, fmt.Sprint(l.conns, "x", l.pipeline)}) {
				each(p.servers, l)
				return []part{p}, nil
			}
		}
	}
	return nil, errors.New("usage: figure memory|disk|three|tls 1x1|64x1|64x16|16x128, or figure " + strings.Join(names, "|"))
}

func printRatios(records results) error {
	for _, row := range records.equalRows(equalMatchups) {
		for _, p := range row.Pairings() {
			fmt.Printf("%s, against %s, TLS on %s: %s / %s pairs/s = %s\n    %s\n",
				row.Title, row.Rival, p.TLS, thousands(p.Ours.PairsPerSec), thousands(p.Peer.PairsPerSec), p.Verdict(), p.costsLine())
		}
	}
	if rows := records.rivalRows(allMatchups); rows != nil {
		for _, row := range rows {
			fmt.Println(row.lines())
		}
		for _, line := range records.againstBaseline() {
			fmt.Println(line)
		}
		return nil
	}
	for _, r := range records {
		if p := records.against(r.key()); p != nil && r.Target != "ticketd" && p.Peer.Variant == r.Variant {
			fmt.Println(p.line())
		}
	}
	return nil
}

// draw regenerates the report and the picture in home, and if there is a readme, the figures in it and in the method.
func draw(home, readme string) error {
	all, err := readResults(home)
	if err != nil {
		return err
	}
	err = errors.Join(writeReport(all, filepath.Join(home, "RESULTS.md")), drawPicture(all, filepath.Join(home, "results", "headline.svg")))
	if readme != "" {
		err = errors.Join(err, updateSummary(all, readme), updateMethod(all, filepath.Join(home, methodPage)))
	}
	return err
}
