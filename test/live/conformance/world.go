package main

import (
	"cmp"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"ticketing/test/kit/nameserver"
)

const (
	builtServer  = ".cache/conformance/ticketd"
	nameServerIP = "127.0.0.1"
)

// world is what all scenes of a run share.
type world struct {
	options
	dir    string
	names  *nameserver.Server
	scenes atomic.Int64 // numbers them, so that their keys and names differ
	// starting lets one program for each processor start at a time, since starting is most of
	// their processor time, and would starve the scenarios that are under way.
	starting chan struct{}
	shared   map[topology]func() (*servers, error) // each starts its servers on first use
}

func newWorld(o options, dir string) (*world, error) {
	if err := furnishNamespaces(dir); err != nil {
		return nil, err
	}
	names, err := nameserver.Start(nameServerIP + ":53")
	if err != nil {
		return nil, fmt.Errorf("start the name server: %w", err)
	}
	o.ticketd = cmp.Or(o.ticketd, builtServer)
	w := &world{options: o, dir: dir, names: names, starting: make(chan struct{}, runtime.NumCPU())}
	w.shared = map[topology]func() (*servers, error){
		standalone: sync.OnceValues(func() (*servers, error) { return startStandalone(w) }),
		threeNodes: sync.OnceValues(func() (*servers, error) { return startCluster(w, w.calmElectionTimeout()) }),
	}
	return w, nil
}

// calmElectionTimeout is for a cluster in which no scenario expects an election, so that a busy machine causes none.
func (w *world) calmElectionTimeout() time.Duration { return time.Duration(w.pace) * 3 * time.Second }

// close leaves the shared servers to the kernel, which ends them with the PID namespace.
func (w *world) close() { w.names.Close() }

// takeTurnToStart waits until a program may start. Call done when it is ready.
func (w *world) takeTurnToStart() (done func()) {
	w.starting <- struct{}{}
	return func() { <-w.starting }
}
