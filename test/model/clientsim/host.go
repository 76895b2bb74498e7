package clientsim

import (
	"context"
	"fmt"
	"log/slog"
	"sync"

	"ticketing/client"
)

// host is a client's machine. It runs one process at a time.
type host struct {
	w       *world
	machine machine
	process *process
	running sync.WaitGroup         // the processes, also those that were killed
	ambush  func(follower machine) // see ambushRetry
	onStop  func()                 // see blackOutUntilStop
}

// process is an application with one real client. Go cannot kill goroutines, so those of a killed process run to their
// end, cut off from the world.
type process struct {
	host      *host
	client    *client.Client
	ctx       context.Context // ends with the process, or when its users have had their time
	cancel    func()
	isKilled  bool
	hasCalled bool
}

func (h *host) start() {
	w := h.w
	w.network.off[h.machine] = false
	p := &process{host: h}
	var addresses []string
	for _, m := range w.members {
		addresses = append(addresses, m.address())
	}
	var err error
	p.client, err = client.New(addresses, client.WithDialer(p.dial), client.WithSecret([]byte("secret")), client.WithLogger(slog.New(slog.DiscardHandler)))
	if err != nil {
		panic(fmt.Sprintf("BUG: %v", err))
	}
	p.ctx, p.cancel = context.WithTimeout(context.Background(), w.plan.usersStop+lastCallsTime-w.now())
	h.process = p
	h.running.Go(p.run)
}

func (p *process) run() {
	var users sync.WaitGroup
	for _, u := range p.host.w.plan.users {
		if u.client == p.host.machine {
			users.Go(func() { u.work(p) })
		}
	}
	users.Wait()
}

func (h *host) kill(vanishes bool) {
	p := h.process
	p.isKilled = true
	p.cancel()
	h.w.closeSockets(h.machine, vanishes)
	h.w.judge.killed(p)
	h.running.Go(p.client.Close)
}

// report runs f in the world, unless the process has been killed.
func (p *process) report(f func(*judge)) {
	w := p.host.w
	w.locked(func() {
		if !p.isKilled {
			f(w.judge)
		}
	})
}
