package sim

import (
	"errors"
	"slices"

	"ticketing/node"
)

// command is one run of ticket member or ticketd join. It repeats its request at whichever
// process thinks that it leads, until it is done or refused. It may be interrupted, and is
// then mostly run again.
type command struct {
	sim     *Simulation
	r       rng
	request *node.MemberRequest
	then    func(outcome)

	tries       int  // after a refusal, the operator runs it again so often
	interruptAt Time // 0: never
	resumeAt    Time // when it is run again
	attempt     int  // a paused leader handles only the last
	ended       bool
	waitingFor  string
	arrivedAt   process // whose clock gave request.Arrived
}

// process is one life of a host.
type process struct {
	host *host
	life int
}

// outcome is how a command has ended.
type outcome struct {
	node.Progress
	by *host // the leader that said that it is done
}

// commandInterval is how often a command repeats its request.
const commandInterval = 20 * millisecond

// command starts a command, and calls then when it has ended in any way.
func (p *procedure) command(request node.MemberRequest, then func(outcome)) {
	sim := p.sim
	if request.Set != nil || request.Remove != nil { // the command looks at the list first
		for _, m := range p.known().Members {
			request.Among = append(request.Among, m.Store)
		}
	}
	c := &command{sim: sim, r: p.r, request: &request, tries: p.r.IntN(8)}
	if p.r.chance(sim.params.Changes.Interrupt) {
		c.interruptAt = sim.now + 1 + p.r.around(50*millisecond)
	}
	release := p.hold()
	c.then = func(o outcome) {
		then(o)
		release()
	}
	if len(sim.operator.commands) > 0 {
		sim.checks.stats.CommandsAtOnce++
	}
	sim.operator.commands = append(sim.operator.commands, c)
	sim.checks.asked.begins(sim, c.request)
	c.trace("ask", "")
	c.repeat()
}

func (c *command) trace(event, more string) {
	c.sim.trace.line(c.sim.now, "op", event, "%v%s", memberRequest(*c.request), more)
}

func (c *command) repeat() {
	switch now := c.sim.now; {
	case c.ended:
		return
	case now < c.resumeAt:
	case c.interruptAt != 0 && now >= c.interruptAt:
		c.interrupt()
	default:
		c.send()
	}
	c.sim.after(commandInterval, c.repeat)
}

func (c *command) send() {
	h := c.findLeader()
	if h == nil {
		return
	}
	c.attempt++
	attempt := c.attempt
	h.deliver(h.life, func() {
		if c.attempt == attempt {
			c.ask(h)
		}
	})
}

// findLeader may pick one that has been deposed and does not know it yet.
func (c *command) findLeader() *host {
	leaders := slices.DeleteFunc(slices.Clone(c.sim.hosts), func(h *host) bool { return !h.leads() })
	if len(leaders) == 0 {
		return nil
	}
	return oneOf(c.r, leaders)
}

func (c *command) interrupt() {
	c.interruptAt = 0
	c.attempt++
	c.sim.checks.stats.Interrupted++
	if c.r.chance(0.3) {
		c.trace("abort", ": interrupted, and not run again")
		c.end(outcome{})
		return
	}
	c.trace("abort", ": interrupted")
	c.resumeAt = c.sim.now + c.r.span(0, 3*second)
}

func (c *command) ask(h *host) {
	c.sim.checks.calm.excuse(c.sim)
	// Like the server, note when a request other than a join has reached this process.
	if here := (process{h, h.life}); c.request.Join == nil && c.arrivedAt != here {
		c.arrivedAt, c.request.Arrived = here, h.clock.read(c.sim.now)
	}
	progress, err := h.node.RequestMembers(*c.request)
	switch {
	case errors.Is(err, node.ErrNotLeader):
	case err != nil:
		c.refused(h, err)
	case progress.Done:
		c.trace("done", ", says "+h.name)
		c.sim.checks.asked.done(h, c.request, progress)
		c.end(outcome{progress, h})
	case progress.WaitingFor != c.waitingFor:
		c.waitingFor = progress.WaitingFor
		c.trace("wait", ": "+h.name+" waits for "+c.waitingFor)
	}
}

// refused ends this run of the command. The operator may start another.
func (c *command) refused(h *host, err error) {
	sim := c.sim
	sim.checks.stats.CommandsRefused++
	sim.operator.lastRefusal = err
	c.trace("refuse", ": "+h.name+" says: "+err.Error())
	if c.tries == 0 {
		c.end(outcome{})
		return
	}
	c.tries--
	c.resumeAt = sim.now + operatorAgain
}

func (c *command) end(o outcome) {
	c.ended = true
	op := &c.sim.operator
	op.commands = slices.DeleteFunc(op.commands, func(other *command) bool { return other == c })
	c.then(o)
}
