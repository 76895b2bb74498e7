// Command actors plays one group of clients in a load of the guard. Package group describes its input and its
// answers. It is also built against the client of the last release, so it may use only what that has.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"os"
	"sync/atomic"
	"time"

	"ticketing/benchmarks/clients/go/group"
	"ticketing/benchmarks/clients/go/load"
	"ticketing/client"
)

// retryPause follows a failed call. Calls fail while the leader changes, and applications try again.
const retryPause = 20 * time.Millisecond

// actors are the clients of one group.
type actors interface {
	// prepare returns when the measurement can begin.
	prepare() error
	// act works until ctx ends, and adds what only this kind of group knows to report.
	act(ctx context.Context, report *group.Report) error
}

// stage is what all kinds of actors have.
type stage struct {
	group.Order
	pairs atomic.Int64
	lost  atomic.Int64
	gaps  gaps
}

func main() {
	log.SetFlags(0)
	lines := make(chan []byte, 2)
	go func() {
		for input := bufio.NewScanner(os.Stdin); input.Scan(); {
			lines <- []byte(input.Text())
		}
		os.Exit(0) // the load must not outlive the program that has started it
	}()
	s := new(stage)
	if err := json.Unmarshal(<-lines, &s.Order); err != nil {
		log.Fatal("the first line is no order: ", err)
	}
	if err := s.play(lines); err != nil {
		log.Fatalf("%s: %v", s.Name, err)
	}
	select {} // compare still reads how much memory this process has used
}

// play prepares the group, and measures once begin has a line.
func (s *stage) play(begin <-chan []byte) error {
	cast, known := map[group.Kind]actors{
		group.Holders: &holders{stage: s},
		group.Callers: &callers{stage: s},
		group.Job:     &job{stage: s},
	}[s.Kind]
	if !known {
		return fmt.Errorf("unknown kind %q", s.Kind)
	}
	answers := json.NewEncoder(os.Stdout)
	began := time.Now()
	if err := cast.prepare(); err != nil {
		return err
	}
	if err := answers.Encode(group.Ready{Took: time.Since(began)}); err != nil {
		return err
	}

	<-begin
	var report group.Report
	ctx, stop := context.WithCancel(context.Background())
	acted := make(chan error)
	s.gaps.last = time.Now()
	go func() { acted <- cast.act(ctx, &report) }()
	used, err := load.Measure(s.Length, s.pairs.Load)
	longestGap := s.gaps.longestUntil(time.Now())
	stop()
	if err := errors.Join(err, <-acted); err != nil {
		return err
	}
	report.Lost = int(s.lost.Load())
	report.Pairs = int(used.Pairs)
	report.Took = duration(used.Seconds)
	report.ProcessorTime = duration(used.ProcessorSeconds)
	if s.HasCallers() {
		report.LongestGap = longestGap
	}
	return answers.Encode(report)
}

func duration(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }

// connect returns the group's Go clients.
func (s *stage) connect() ([]*client.Client, error) {
	options := []client.Option{client.WithSecretFile(s.SecretFile), client.WithDialer(s.dial), client.WithLogger(slog.New(slog.DiscardHandler))}
	var clients []*client.Client
	for range s.Clients {
		c, err := client.Dial(context.Background(), s.Addrs, options...)
		if err != nil {
			return nil, err
		}
		clients = append(clients, c)
	}
	return clients, nil
}

// dial also keeps a redirect from leading past the proxies.
func (s *stage) dial(ctx context.Context, addr string) (net.Conn, error) {
	if proxy, found := s.Proxies[addr]; found {
		addr = proxy
	}
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

// isPassing reports whether a call may succeed if it is repeated. Any other error is a fault of the load or of the build.
func isPassing(err error) bool {
	for _, passing := range []error{client.ErrUnavailable, client.ErrBusy, client.ErrTimeout, client.ErrLost, client.ErrUnknownOutcome} {
		if errors.Is(err, passing) {
			return true
		}
	}
	return false
}
