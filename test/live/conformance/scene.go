package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"ticketing/test/live/conformance/internal/proxy"
)

const (
	// baseLease is the lease of a scenario that waits for leases to end, at pace 1.
	baseLease = 3 * time.Second
	// basePatience is how long a scenario waits for something that must happen, at pace 1.
	basePatience = 30 * time.Second
	// longLease outlasts any scenario, and is not even renewed in one. So a key that becomes
	// free was released, and a renewal had a reason other than the time.
	longLease = time.Hour

	pollInterval = 50 * time.Millisecond
)

// scene is one attempt at one scenario. Only the scenario's goroutine calls its methods.
//
// A scenario may first replace the servers, the proxy or the environment. The first call of
// start supplies whatever it has left alone.
type scene struct {
	job
	world    *world
	journal  *journal
	ctx      context.Context // ends with the scene
	number   int64
	key      string
	lease    time.Duration
	patience time.Duration
	dir      string
	secret   string // that the server accepts from the client

	servers  *servers
	proxy    *proxy.Proxy
	env      map[string]string // of the adapters
	adapters int
	underWay bool // it has started a program
	cleanups []func()
	cost     atomic.Int64 // the processor time of the adapters that have ended, in nanoseconds
}

func newScene(w *world, j job) *scene {
	number := w.scenes.Add(1)
	return &scene{
		secret: clientSecret, job: j, world: w, journal: newJournal(), number: number, key: fmt.Sprintf("scene%d/report", number),
		lease: baseLease * time.Duration(w.pace), patience: basePatience * time.Duration(w.pace),
		dir: filepath.Join(w.dir, fmt.Sprint("scene", number)), env: map[string]string{},
	}
}

// perform plays the scenario, and ends everything that it has started.
func (s *scene) perform() (failed *failure) {
	var cancel context.CancelFunc
	s.ctx, cancel = context.WithCancel(context.Background())
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case *failure:
			failed = cause
			s.journal.remark("FAILED: %s", failed.text)
		default:
			panic(cause)
		}
		cancel()
		for _, cleanup := range slices.Backward(s.cleanups) {
			cleanup()
		}
	}()
	s.must(os.Mkdir(s.dir, 0o700))
	s.writeSecret(clientSecret + "\n")
	s.scenario.play(s)
	return nil
}

func (s *scene) atEnd(cleanup func()) { s.cleanups = append(s.cleanups, cleanup) }

// require ends the scenario unless ok.
func (s *scene) require(ok bool, format string, args ...any) {
	if !ok {
		panic(&failure{text: fmt.Sprintf(format, args...)})
	}
}

// forbid ends the scenario if something has happened that must not.
func (s *scene) forbid(happened bool, format string, args ...any) {
	s.require(!happened, format, args...)
}

// must ends the scenario if the driver's own step has failed.
func (s *scene) must(err error) {
	if err != nil {
		panic(&failure{text: "the driver: " + err.Error(), ofDriver: true})
	}
}

// await waits until a condition on the journal holds.
func (s *scene) await(what string, done func() bool) {
	timeout := time.After(s.patience)
	for !done() {
		select {
		case <-s.journal.changed:
		case <-timeout:
			s.require(done(), "waited %v in vain for %s", s.patience, what)
			return
		}
	}
}

// poll waits for a condition that it has to ask about.
func (s *scene) poll(what string, done func() bool) {
	for end := time.Now().Add(s.patience); !done(); time.Sleep(pollInterval) {
		s.require(time.Now().Before(end), "waited %v in vain for %s", s.patience, what)
	}
}

// letPass sleeps. It is for the scenarios in which the passing of time is what is tested.
func (s *scene) letPass(d time.Duration) {
	s.journal.remark("%v pass", d)
	time.Sleep(d)
}

// file writes a file of the scene, and returns its path.
func (s *scene) file(name, text string) string {
	path := filepath.Join(s.dir, name)
	s.must(replaceFile(path, text))
	return path
}

func (s *scene) writeSecret(text string) { s.env["TICKET_AUTH_TOKEN_FILE"] = s.file("secret", text) }

// useServers returns the scene's servers, which are the shared ones unless it has its own.
func (s *scene) useServers() *servers {
	if s.servers == nil {
		shared, err := s.world.shared[s.topology]()
		s.must(err)
		s.servers = shared
	}
	return s.servers
}

// ownServer gives the scene a standalone server that it may change.
func (s *scene) ownServer(flags ...string) { s.own(startStandalone(s.world, flags...)) }

// ownCluster gives the scene a cluster that it may harm.
func (s *scene) ownCluster() { s.own(startCluster(s.world, s.lease/4)) }

func (s *scene) own(started *servers, err error) {
	s.must(err)
	s.servers, s.underWay = started, true
	s.atEnd(func() { _ = started.close() })
}

// leader returns the index of the server that grants locks.
func (s *scene) leader() int {
	servers := s.useServers()
	ctx, cancel := context.WithTimeout(s.ctx, s.patience)
	defer cancel()
	leader, err := servers.leader(ctx)
	s.must(err)
	return leader
}
