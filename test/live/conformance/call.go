package main

import (
	"fmt"
	"slices"
	"time"

	"ticketing/test/live/conformance/internal/proxy"
)

// ask is what a call asks for. The zero value waits without limit for the scene's key, with
// the scene's lease.
type ask struct {
	keys         []string
	wait         time.Duration
	once         bool
	lease        time.Duration
	defaultLease bool
	note         string
	emptyNote    bool
	limit        int
	shared       bool
	atLeast      time.Duration
	stopBefore   time.Duration
	stopAtLoss   bool // a stop before of 0
	fixed        bool // only for a handle
	take         *int
	holderID     *string // see acquireAs
}

// call is one use of the client's one call, of a handle, or of a call that has no work.
type call struct {
	*adapter
	number int
	key    string // the first in byte order, by which frames name a set
	lease  time.Duration
	sent   time.Time
	token  uint64 // once it works
}

// call starts a call, and does not wait for it.
func (a *adapter) call(asked ask) *call { return a.begin("call", asked) }

// hold starts a call, and waits until its work has started.
func (a *adapter) hold(asked ask) *call {
	c := a.call(asked)
	c.awaitWorking()
	return c
}

// holdHandle is hold with a handle.
func (a *adapter) holdHandle(asked ask) *call {
	c := a.begin("acquire", asked)
	c.awaitWorking()
	return c
}

// nest makes the work start a call of its own, and does not wait for it.
func (c *call) nest(asked ask) *call {
	inner, line := c.newCall("call", asked)
	c.tell(command{Do: "nest", Inner: &line})
	return inner
}

// request starts a call that has no work, such as ping, and does not wait for it.
func (a *adapter) request(line command) *call {
	a.calls++
	c := &call{adapter: a, number: a.calls, sent: time.Now()}
	c.tell(line)
	return c
}

// answer waits for the end of a request.
func (a *adapter) answer(line command) event { return a.request(line).await("ended") }

func (a *adapter) begin(do string, asked ask) *call {
	c, line := a.newCall(do, asked)
	a.send(line)
	return c
}

func (a *adapter) newCall(do string, asked ask) (*call, command) {
	if asked.keys == nil {
		asked.keys = []string{a.scene.key}
	}
	if asked.lease == 0 && !asked.defaultLease {
		asked.lease = a.scene.lease
	}
	a.calls++
	line := command{
		Do: do, Call: a.calls, Keys: asked.keys, LeaseMS: asked.lease.Milliseconds(),
		Limit: asked.limit, Shared: asked.shared, AtLeastMS: asked.atLeast.Milliseconds(),
		Fixed: asked.fixed, Take: asked.take, HolderID: asked.holderID,
	}
	if asked.note != "" || asked.emptyNote {
		line.Note = &asked.note
	}
	if asked.stopAtLoss || asked.stopBefore > 0 {
		line.StopBeforeMS = new(asked.stopBefore.Milliseconds())
	}
	if asked.once || asked.wait > 0 {
		line.WaitMS = new(asked.wait.Milliseconds())
	}
	return &call{adapter: a, number: a.calls, key: slices.Min(asked.keys), lease: asked.lease, sent: time.Now()}, line
}

func (c *call) tell(line command) {
	line.Call = c.number
	c.send(line)
}

// events returns the call's events of a name.
func (c *call) events(name string) []event {
	return slices.DeleteFunc(c.adapter.events(name), func(e event) bool { return e.Call != c.number })
}

func (c *call) has(name string) bool { return len(c.events(name)) > 0 }

// awaitAlive waits for something that can only happen before the call ends.
func (c *call) awaitAlive(what string, done func() bool) {
	c.awaitUntil(what, func() bool {
		ends := c.events("ended")
		if done() {
			return true
		}
		for _, end := range ends {
			c.scene.require(false, "the call ended with %v (%s) while the driver waited for %s", end.Errors, end.Message, what)
		}
		return false
	})
}

// await waits for the call's first event of a name.
func (c *call) await(name string) event {
	c.awaitAlive(fmt.Sprintf("the event %q", name), func() bool { return c.has(name) })
	return c.events(name)[0]
}

func (c *call) awaitWorking() event {
	e := c.await("working")
	c.token = e.Token
	return e
}

// expectWorkWithin checks that the work starts within a time after another, plus the scene's lease for a busy machine. It then finishes the work.
func (c *call) expectWorkWithin(limit time.Duration, from time.Time) {
	took := c.awaitWorking().at.Sub(from)
	c.scene.require(took < limit+c.scene.lease, "the call took %v to get a free key, want about %v", took, limit)
	c.succeed()
}

// awaitWorkOrEnd reports whether the work starts.
func (c *call) awaitWorkOrEnd() bool {
	c.awaitUntil("the work to start or the call to end", func() bool { return c.has("working") || c.has("ended") })
	return c.has("working")
}

// valid asks the work whether it has the lock. A work that its client has ended has not.
func (c *call) valid() bool { return c.check().Valid }

// check returns the work's answer to a check, or the zero event if its client has ended it.
func (c *call) check() event {
	before := len(c.events("checked"))
	c.tell(command{Do: "check"})
	c.awaitUntil("the answer to a check", func() bool { return len(c.events("checked")) > before || c.has("ended") })
	return append(c.events("checked"), event{})[before]
}

// finish lets the work return, and waits for the end of the call.
func (c *call) finish() event {
	c.tell(command{Do: "finish"})
	return c.await("ended")
}

// succeed finishes a work that must still have its lock.
func (c *call) succeed() {
	c.scene.require(c.valid(), "the client says that the lock is not valid")
	c.scene.expect(c.finish())
}

// expect checks that a call has ended with exactly these errors.
func (s *scene) expect(end event, errors ...string) {
	s.require(slices.Equal(slices.Sorted(slices.Values(end.Errors)), slices.Sorted(slices.Values(errors))),
		"the call ended with the errors %v, want %v (%s)", end.Errors, errors, end.Message)
}

// expectAmong checks that a call has ended with an error, and perhaps with others.
func (s *scene) expectAmong(end event, wanted string) {
	s.forbid(len(end.Errors) == 0, "the call reported success, want the error %q", wanted)
	s.require(slices.Contains(end.Errors, wanted), "the call ended with the errors %v, want %q (%s)", end.Errors, wanted, end.Message)
}

// expectLoss checks that a call has reported the loss of its lock, and why.
func (s *scene) expectLoss(end event, cause string) {
	s.expectAmong(end, "lost")
	s.require(end.Cause == cause, "the error names the cause %q, want %q (%s)", end.Cause, cause, end.Message)
}

// expectRefusal waits for the end of a call whose work must not start.
func (c *call) expectRefusal() event {
	c.scene.forbid(c.awaitWorkOrEnd(), "the work started, although the client cannot have the lock")
	end := c.await("ended")
	c.scene.forbid(len(end.Errors) == 0, "the call reported success, although its work never ran")
	return end
}

// awaitRenewal waits until the client gets a renewal of this lock confirmed by a frame that matches.
func (c *call) awaitRenewal(what string, match func(frame) bool) {
	c.awaitAlive(what, func() bool {
		for _, f := range c.scene.frames(proxy.NotHeld) {
			c.scene.require(f.Text != c.key, "the lock was gone while the driver waited for %s", what)
		}
		return slices.ContainsFunc(c.scene.frames(proxy.Renewed), func(f frame) bool {
			return f.Text == c.key && f.Fate == proxy.Pass && match(f)
		})
	})
}

// outliveLease waits until the lock has been kept for more than a lease from now.
func (c *call) outliveLease() {
	end := time.Now().Add(c.lease)
	c.awaitRenewal("renewals for a whole lease", func(f frame) bool { return f.At.After(end) })
}

// surviveCut breaks all connections, and waits until the lock is renewed over a new one.
func (c *call) surviveCut() {
	last := c.scene.cutAll()
	c.awaitRenewal("a renewal on a new connection", func(f frame) bool { return f.Conn > last })
}
