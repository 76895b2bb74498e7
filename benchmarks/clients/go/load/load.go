// Package load puts the same load on any lock library, and measures what that costs this process.
// It is also built inside the source of a release, so it imports nothing of the project.
package load

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// warmUp lets buffers and stacks grow. It begins when every goroutine has made a pair, because some libraries
// connect only then, and their handshakes must not be timed.
const warmUp = 300 * time.Millisecond

// Keys says which keys the goroutines lock.
type Keys string

// The choices of keys.
const (
	Unique Keys = "unique" // a new one for each pair, as ticketbench does
	Own    Keys = "own"    // one for each goroutine
	One    Keys = "one"    // the same for all, so that they queue
)

// Run describes one measurement.
type Run struct {
	Addrs              []string
	CAFile, SecretFile string // empty without TLS
	Goroutines         int
	Clients            int // which the goroutines share
	Keys               Keys
	Duration           time.Duration
}

// Figures are the results of a Run, under the names that ticketbench gives them.
type Figures struct {
	Seconds          float64 `json:"seconds"`
	Pairs            float64 `json:"pairs"`
	ProcessorSeconds float64 `json:"generator_cpu_s"`
	Allocations      float64 `json:"allocations"`
	Writes           float64 `json:"writes"`
	AcquireP50       float64 `json:"acquire_p50_us"`
	AcquireP99       float64 `json:"acquire_p99_us"`
}

// Main takes the arguments "[-keys KEYS] WORKLOAD ADDRESSES [CA_FILE [SECRET_FILE]]". For each line
// "CALLERS SECONDS [own-clients|contending]" of its input it runs the workload, and prints the figures as JSON.
func Main(workloads map[string]func(Run) (Figures, error)) {
	log.SetFlags(0)
	keys := flag.String("keys", string(Unique), "unique, own or one")
	flag.Parse()
	r := Run{Addrs: strings.Split(flag.Arg(1), ","), CAFile: flag.Arg(2), SecretFile: flag.Arg(3), Keys: Keys(*keys)}
	workload := workloads[flag.Arg(0)]
	if workload == nil || r.Keys != Unique && r.Keys != Own && r.Keys != One {
		log.Fatalf("unknown workload %q or keys %q", flag.Arg(0), r.Keys)
	}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		run, err := r.withLine(input.Text())
		if err != nil {
			log.Fatalf("%q is not CALLERS SECONDS [own-clients|contending]: %v", input.Text(), err)
		}
		got, err := workload(run)
		if err == nil {
			err = json.NewEncoder(os.Stdout).Encode(got)
		}
		if err != nil {
			log.Fatal(err)
		}
	}
}

// withLine completes r with a line of the input.
func (r Run) withLine(line string) (Run, error) {
	var seconds float64
	var mode string
	if n, err := fmt.Sscan(line, &r.Goroutines, &seconds, &mode); n < 2 {
		return r, err
	}
	r.Duration, r.Clients = time.Duration(seconds*float64(time.Second)), 1
	switch mode {
	case "":
	case "own-clients":
		r.Clients = r.Goroutines
	case "contending":
		r.Clients = r.Goroutines
		r.Keys = One
	default:
		return r, fmt.Errorf("unknown mode %q", mode)
	}
	return r, nil
}

// Pair acquires and releases key for the goroutine with the given number, from 0. In between, it calls granted.
type Pair func(ctx context.Context, goroutine int, key string, granted func()) error

// Pairs has each goroutine call pair again and again. After the warm-up, it prints that the measurement has begun.
func (r Run) Pairs(pair Pair) (Figures, error) {
	var measuring, stop atomic.Bool
	var count atomic.Int64
	waits := make([][]time.Duration, r.Goroutines)
	ctx, cancel := context.WithCancel(context.Background()) // as an application's, it can be cancelled
	defer cancel()
	var cold sync.WaitGroup
	cold.Add(r.Goroutines)
	wait := InParallel(r.Goroutines, func(goroutine int) error {
		connected := sync.OnceFunc(cold.Done)
		defer connected() // also after a failure
		key := Key(goroutine)
		if r.Keys == One {
			key = Key(0)
		}
		prefix := append(make([]byte, 0, 64), key+"/"...)
		var asked time.Duration
		granted := func() {
			if measuring.Load() {
				waits[goroutine] = append(waits[goroutine], time.Since(start)-asked)
			}
		}
		for n := int64(0); !stop.Load(); n++ {
			if r.Keys == Unique {
				key = string(strconv.AppendInt(prefix, n, 10))
			}
			asked = time.Since(start)
			if err := pair(ctx, goroutine, key, granted); err != nil {
				return err
			}
			connected()
			count.Add(1)
		}
		return nil
	})
	cold.Wait()
	time.Sleep(warmUp)
	fmt.Println(`{"begun": true}`)
	measuring.Store(true)
	got, err := Measure(r.Duration, count.Load)
	stop.Store(true)
	err = errors.Join(err, wait())
	if all := slices.Concat(waits...); len(all) > 0 {
		slices.Sort(all)
		got.AcquireP50, got.AcquireP99 = all[len(all)/2].Seconds()*1e6, all[len(all)*99/100].Seconds()*1e6
	}
	return got, err
}

// Key is a key that no other goroutine or process uses.
func Key(goroutine int) string { return fmt.Sprintf("bench/%d/%d", os.Getpid(), goroutine) }

// InParallel calls f in n goroutines. wait returns the first error.
func InParallel(n int, f func(goroutine int) error) (wait func() error) {
	var all sync.WaitGroup
	errs := make([]error, n)
	for i := range n {
		all.Go(func() { errs[i] = f(i) })
	}
	return func() error {
		all.Wait()
		return cmp.Or(errs...)
	}
}
