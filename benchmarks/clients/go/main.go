// Command go compares the Go client with other lock libraries, with the load generator and with a
// release, in paired runs. Start it with the script run, which builds the programs that it needs.
package main

import (
	"flag"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"time"

	"ticketing/benchmarks"
	"ticketing/benchmarks/clients/go/load"
	"ticketing/test/cluster"
)

var (
	work       = flag.String("work", "", "the directory with the programs, where the servers' data goes too")
	rounds     = flag.Int("rounds", 7, "number of paired runs")
	duration   = flag.Duration("duration", time.Second, "length of a run, except in the row hold")
	locks      = flag.Int("locks", 10_000, "how many locks the row hold holds")
	lease      = flag.Duration("lease", 30*time.Second, "their lease, and the length of a run")
	redis      = flag.String("redis", "redis-server", "Redis's program")
	serverCPUs = flag.String("server-cpus", "", "pin the servers to these processors, as taskset -c does")
	clientCPUs = flag.String("client-cpus", "", "the same for the clients")
	verbose    = flag.Bool("v", false, "also print each client's processor time, allocations and writes")
)

func main() {
	log.SetFlags(0)
	flag.Parse()
	if *rounds < 1 || *locks < 1 || *duration <= 0 || *lease <= 0 {
		log.Fatal("-rounds, -locks, -duration and -lease must be positive")
	}
	if (*serverCPUs == "") != (*clientCPUs == "") {
		log.Fatal("give both -server-cpus and -client-cpus, or neither")
	}
	chosen, err := chooseRows(flag.Args())
	if err != nil {
		log.Fatal(err)
	}
	if *serverCPUs != "" { // the servers inherit this
		if _, err := cluster.Run("taskset", "-a", "-c", "-p", *serverCPUs, strconv.Itoa(os.Getpid())); err != nil {
			log.Fatal(err)
		}
	}
	fmt.Printf("%-12s %-58s %9s %9s  %-24s %s\n", "Row", "Pairs a second", "Ours", "Theirs", "Ratio (range)", "Goal")
	for _, r := range chosen {
		runs, err := r.measure()
		if err != nil {
			log.Fatalf("%s: %v", r.name, err)
		}
		r.print(runs)
	}
}

// print gives the medians of both sides, and the median and range of the rounds' ratios.
func (r row) print(runs [2][]load.Figures) {
	ours, theirs := each(runs[0], r.figure), each(runs[1], r.figure)
	var ratios []float64
	for round := range ours {
		ratios = append(ratios, ours[round]/theirs[round])
	}
	ratio := fmt.Sprintf("%.2f (%.2f to %.2f)", benchmarks.Median(ratios), slices.Min(ratios), slices.Max(ratios))
	fmt.Printf("%-12s %-58s %9.0f %9.0f  %-24s %s\n", r.name, r.about, benchmarks.Median(ours), benchmarks.Median(theirs), ratio, r.goal)
	if !*verbose {
		return
	}
	for _, cost := range []struct {
		name string
		of   func(load.Figures) float64
	}{
		{"processor µs", func(f load.Figures) float64 { return 1e6 * f.ProcessorSeconds }},
		{"allocations", func(f load.Figures) float64 { return f.Allocations }},
		{"writes", func(f load.Figures) float64 { return f.Writes }},
	} {
		unit, per := "a pair", func(f load.Figures) float64 { return cost.of(f) / f.Pairs }
		if r.holds {
			unit, per = "a second", func(f load.Figures) float64 { return cost.of(f) / f.Seconds }
		}
		fmt.Printf("%-12s %-58s %9s %9s\n", "", cost.name+" for "+unit, medianCost(each(runs[0], per)), medianCost(each(runs[1], per)))
	}
}

// medianCost is a dash for what ticketbench does not count.
func medianCost(values []float64) string {
	if slices.Max(values) == 0 {
		return "-"
	}
	return fmt.Sprintf("%.2f", benchmarks.Median(values))
}

func each(runs []load.Figures, figure func(load.Figures) float64) (values []float64) {
	for _, run := range runs {
		values = append(values, figure(run))
	}
	return values
}
