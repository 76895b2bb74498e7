// Command go compares the Go client with that of a release, in paired runs against one server.
// Start it with the script run, which builds it against both. So it may use only the released API.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"net"
	"os"
	"os/exec"
	"slices"
	"time"
)

var (
	ticketd    = flag.String("ticketd", "", "the server's program")
	released   = flag.String("released", "", "this program, built against the released client")
	rounds     = flag.Int("rounds", 5, "number of paired runs")
	duration   = flag.Duration("duration", 0, "length of a run (default 3s for pairs, and one lease for hold)")
	locks      = flag.Int("locks", 10_000, "how many locks to hold")
	lease      = flag.Duration("lease", 30*time.Second, "lease of the locks")
	serverCPUs = flag.String("server-cpus", "", "pin the server to these processors, as taskset -c does")
	clientCPUs = flag.String("client-cpus", "", "the same for the client")
	measureAt  = flag.String("measure-at", "", "make one run against this address, and print its figures as JSON")
)

func main() {
	log.SetFlags(0)
	flag.Parse()
	names := flag.Args()
	if len(names) == 0 {
		names = []string{"pairs-1", "pairs-64", "hold"}
	}
	for _, name := range names {
		if workloads[name] == nil {
			log.Fatalf("unknown workload %q: choose pairs-1, pairs-64 or hold, and put flags first", name)
		}
	}
	if *rounds < 1 || *locks < 1 || *duration < 0 {
		log.Fatal("-rounds, -locks and -duration must be positive")
	}
	run := compareAll
	if *measureAt != "" {
		run = measure
	}
	if err := run(names); err != nil {
		log.Fatal(err)
	}
}

func compareAll(names []string) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	addr := listener.Addr().String()
	_ = listener.Close()
	server := pinned(*serverCPUs, *ticketd, "serve", "--memory", "--listen", addr, "--http", "127.0.0.1:0", "--log-level", "error")
	if err := server.Start(); err != nil {
		return err
	}
	defer func() {
		_ = server.Process.Kill()
		_ = server.Wait()
	}()
	for _, name := range names {
		if err := compare(addr, name); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// compare prints the medians of both clients, and the median and range of the rounds' ratios.
func compare(addr, name string) error {
	programs := [2]string{*released, os.Args[0]}
	var runs [2][]figures
	for round := range *rounds {
		for _, side := range []int{round % 2, 1 - round%2} { // neither always goes first
			got, err := runOnce(programs[side], addr, name)
			if err != nil {
				return err
			}
			runs[side] = append(runs[side], got)
		}
	}
	fmt.Printf("\n%-32s %12s %12s   ratio (range)\n", name, "released", "current")
	for i, first := range runs[0][0] {
		var before, after, ratios []float64
		for round := range *rounds {
			b, a := runs[0][round][i].Value, runs[1][round][i].Value
			before, after, ratios = append(before, b), append(after, a), append(ratios, a/b)
		}
		fmt.Printf("%-32s %12.2f %12.2f   %.2f (%.2f to %.2f)\n",
			first.Name, median(before), median(after), median(ratios), slices.Min(ratios), slices.Max(ratios))
	}
	return nil
}

func runOnce(program, addr, name string) (got figures, err error) {
	out, err := pinned(*clientCPUs, program, "-measure-at", addr,
		"-duration", duration.String(), "-locks", fmt.Sprint(*locks), "-lease", lease.String(), name).Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", program, err)
	}
	if err := json.Unmarshal(out, &got); err != nil {
		return nil, fmt.Errorf("%w: %q", err, out)
	}
	return got, nil
}

func pinned(cpus string, args ...string) *exec.Cmd {
	if cpus != "" {
		args = append([]string{"taskset", "-c", cpus}, args...)
	}
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stderr = os.Stderr
	return cmd
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
