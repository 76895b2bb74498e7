// Sidebyside compares ticketd with Redis, etcd and two baselines on this machine.
// It appends every figure and its command to benchmarks/results, and generates
// benchmarks/RESULTS.md, the charts and the figures in README.md from that data.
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
		log.Fatal("sidebyside: ", err)
	}
}

func run(args []string) error {
	c := newComparison("bin", "benchmarks/out/scratch", fullSize, log.Printf)
	home, readme := "benchmarks", "README.md"
	switch {
	case slices.Equal(args, []string{"draw"}):
		return draw(home, readme)
	case slices.Equal(args, []string{"guard"}):
		c.size = guardSize
		recorded, err := readResults(home)
		if err != nil {
			return err
		}
		return c.guard(recorded)
	case len(args) > 0 && args[0] == "short":
		args, c.size, home, readme = args[1:], shortSize, "benchmarks/out/short", ""
	}
	parts, err := c.choose(args)
	if err != nil {
		return err
	}
	if err := c.run(parts, func(records results) error { return records.appendTo(home) }); err != nil {
		return err
	}
	return draw(home, readme)
}

// choose returns the named parts, or all if none is named.
func (c *comparison) choose(names []string) (chosen []part, err error) {
	var known []string
	for _, p := range c.parts() {
		known = append(known, p.name)
		if len(names) == 0 || slices.Contains(names, p.name) {
			chosen = append(chosen, p)
		}
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("unknown part %q: use short, draw, guard, or some of %s", name, strings.Join(known, ", "))
		}
	}
	return chosen, nil
}

// draw regenerates the report and charts in home, and the figures in readme, if any.
func draw(home, readme string) error {
	all, err := readResults(home)
	if err != nil {
		return err
	}
	err = errors.Join(writeReport(all, filepath.Join(home, "RESULTS.md")), drawCharts(all, filepath.Join(home, "results")))
	if readme != "" {
		err = errors.Join(err, updateSummary(all, readme))
	}
	return err
}
