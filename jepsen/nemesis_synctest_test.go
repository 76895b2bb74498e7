package jepsen

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/internal/api"
	"ticketing/jepsen/record"
	"ticketing/test/kit/cluster"
)

// fake is a cluster and clients that record the faults injected into them.
type fake struct {
	began time.Time

	mu       sync.Mutex
	done     []string
	down     map[int]bool
	badly    string        // what fails
	takes    time.Duration // to start a node
	slow     time.Duration // the disk, once
	slowFrom time.Duration
	leading  int
	length   time.Duration // of the plan
	numb     bool          // nothing that is done has an effect
	logged   string        // after the usual lines
	flipped  bool
	idle     bool // no entry is applied
	// Of a reverted node: gullible members admit it, and a stubborn one serves although it
	// was rejected.
	gullible, stubborn bool
	damaged            bool // a copy makes the members reject node 2 for good

	lateFor func(now time.Duration) time.Duration // nil: no answer is late

	waitsUntil time.Duration // the end of a waiting period
}

func newFake() *fake { return &fake{began: time.Now(), down: map[int]bool{}, leading: 2} }

func (f *fake) did(format string, args ...any) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	what := fmt.Sprintf(format, args...)
	f.done = append(f.done, fmt.Sprintf("%v %s", time.Since(f.began), what))
	if f.badly != "" && strings.HasPrefix(what, f.badly) {
		return errors.New("it can't")
	}
	return nil
}

func (f *fake) setDown(n int, down bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.down[n] = down && !f.numb
}

func (f *fake) Size() int         { return 3 }
func (f *fake) Addr(n int) string { return fmt.Sprint("node", n) }
func (f *fake) Log(n int) string {
	return "one\nthe last\n" + f.logged + sayIf(f.felt("bend"), "rate=1.5\n") + sayIf(f.felt("flip"), "corrupt\n") +
		sayIf(f.felt("revert") && !f.gullible, "rejected by peer: stale copy\n")
}
func (f *fake) Dial(context.Context, int) (net.Conn, error) {
	return nil, errors.New("nobody is there")
}
func (f *fake) DialWire3(ctx context.Context, n int) (net.Conn, error) { return f.Dial(ctx, n) }
func (f *fake) Pause(n int) error                                      { return f.did("pause %d", n) }
func (f *fake) Resume(n int) error                                     { return f.did("resume %d", n) }
func (f *fake) Cut(from, to int) error                                 { return f.did("cut %d>%d", from, to) }
func (f *fake) Heal(from, to int) error                                { return f.did("mend %d>%d", from, to) }
func (f *fake) Reset(from, to int) error                               { return f.did("reset %d>%d", from, to) }
func (f *fake) FillDisk(n int) error                                   { f.setDown(n, true); return f.did("fill %d", n) }
func (f *fake) FreeDisk(n int) error                                   { return f.did("free %d", n) }
func (f *fake) FreezeDisk(n int) error                                 { return f.did("freeze %d", n) }
func (f *fake) ThawDisk(n int) error                                   { return f.did("thaw %d", n) }
func (f *fake) Wipe(_ context.Context, n int) error                    { return f.did("wipe %d", n) }
func (f *fake) StepWallClock(by time.Duration) error                   { return f.did("step %v", by) }
func (f *fake) Blackhole(k int, on bool)                               { _ = f.did("blackhole %d %v", k, on) }
func (f *fake) Delay(from, to int, d time.Duration) error {
	return f.did("delay %d>%d %v", from, to, d)
}
func (f *fake) PowerLoss(n int) error {
	f.setDown(n, true)
	return f.did("power %d", n)
}
func (f *fake) SkewClock(n int, r float64, j time.Duration) error {
	return f.did("bend %d %v %v", n, r, j)
}

// felt reports whether something was done, and has an effect.
func (f *fake) felt(what string) bool { return f.times(what) > 0 }

func (f *fake) times(what string) int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.numb {
		return 0
	}
	return int64(strings.Count(strings.Join(f.done, "|"), "s "+what))
}

func (f *fake) Suspended(int) bool            { return f.felt("pause") }
func (f *fake) WaitsForDisk(int) bool         { return f.felt("freeze") }
func (f *fake) HeldUp(int) bool               { return f.felt("blackhole") }
func (f *fake) Troubled() int64               { return f.times("inject") }
func (f *fake) Silence(from, to int) error    { return f.did("silence %d>%d", from, to) }
func (f *fake) Stop(n int) error              { f.setDown(n, true); return f.did("end %d", n) }
func (f *fake) UseOldProgram(n int, old bool) { _ = f.did("old %v", old) }

func (f *fake) script(_ context.Context, verb string, n, _ int) (string, error) {
	return "", f.did("%s %d", verb, n)
}

func (f *fake) LateFor() time.Duration {
	if f.lateFor == nil {
		return 0
	}
	return f.lateFor(time.Since(f.began))
}

func (f *fake) Disturbed() (delayed, discarded, reset int64) {
	return f.times("delay"), f.times("silence"), f.times("reset")
}

func (f *fake) LosePackets(percent int, _ ...int) error { return f.did("lose %d", percent) }
func (f *fake) LostPackets() (int64, error)             { return f.times("lose"), nil }

func (f *fake) Snapshot(n int) error             { return f.did("snapshot %d", n) }
func (f *fake) Refound(n int) error              { return f.did("refound %d", n) }
func (f *fake) Revert(n int) error               { f.setDown(n, true); return f.did("revert %d", n) }
func (f *fake) StartCopy(n int) error            { return f.did("copy %d", n) }
func (f *fake) RemoveCopy(n int) error           { return f.did("remove copy %d", n) }
func (f *fake) RevertDisk(n int) error           { return f.did("rewind %d", n) }
func (f *fake) SnapshotDisks(nodes ...int) error { return f.did("snapshots %v", nodes) }
func (f *fake) CopyLog(int) string {
	return sayIf(f.felt("copy"), "connected to cluster member\n") + f.logged
}

func (f *fake) FlipByte(n int, _ uint64) (string, error) {
	f.flipped = !f.numb
	return "a byte", f.did("flip %d", n)
}

func (f *fake) Sync() error {
	if time.Since(f.began) >= f.slowFrom {
		time.Sleep(f.slow)
		f.slow = 0
	}
	return nil
}

func (f *fake) Leader(context.Context) (int, error) { return f.leading, nil }

func (f *fake) Status(_ context.Context, n int) (api.Status, error) {
	if !f.Running(n) {
		return api.Status{}, errors.New("it is down")
	}
	s := api.Status{Role: "follower", Digests: []api.Digest{{Index: 1024, Hash: "h"}}}
	s.Ready, s.Members = !f.numb, []api.Member{{Node: f.leading, Up: !f.felt("cut") && !(f.damaged && f.felt("copy"))}}
	if n == f.leading && f.times("revert") == 1 && !f.felt("wipe") {
		s.Ready = f.gullible || f.stubborn && f.felt("start 1")
	}
	if !f.numb && !f.idle {
		s.Applied = uint64(time.Since(f.began))
	}
	if n == f.leading {
		s.Role, s.Ballot = "leader", "5.2"
		s.GrantsInS = max(0, f.waitsUntil-time.Since(f.began)).Seconds()
	}
	return s, nil
}

func (f *fake) Running(n int) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return !f.down[n]
}

func (f *fake) Start(n int) error {
	time.Sleep(f.takes)
	if f.flipped {
		return errors.New("exit status 1")
	}
	err := f.did("start %d", n)
	f.setDown(n, err != nil)
	return err
}

// fakeClients stands between the two Kills.
type fakeClients struct{ *fake }

func (f fakeClients) Kill(k int) bool { return f.did("reset %d", k) == nil }

func (f fakeClients) Pause() (func() string, func() error) {
	_ = f.did("stop client")
	return func() string { return sayIf(!f.numb, "lost") }, func() error { return f.did("continue client") }
}

func (f *fake) Kill(n int) error {
	f.setDown(n, true)
	return f.did("kill %d", n)
}

// finishedRun is what came of a plan.
type finishedRun struct {
	*fake
	run record.Run
	err error
}

// runRounds carries a plan out, in a time that passes at once.
func runRounds(t *testing.T, f *fake, rounds ...Round) (c finishedRun) {
	t.Helper()
	d, h := newEventLog(time.Now(), io.Discard), newNodeReservations()
	ctx, done := context.WithCancel(t.Context())
	w := &watch{cluster: f, eventLog: d, reserved: h, ballots: map[string]bool{}}
	w.waits = newWaitWatch(d, &api.Status{Settings: map[string]string{api.SettingGrantAfter: "30s"}})
	w.begin(ctx, f.Size())
	m := &nemesis{cluster: f, clients: fakeClients{f}, eventLog: d, reserved: h, operator: newFakeMembers(t, f, f.Size())}
	m.script, m.waits = f.script, w.waits
	if slices.ContainsFunc(rounds, func(r Round) bool { return slices.ContainsFunc(r.Faults, KindKillMajority.is) }) {
		m.memory = newMemoryWatch(d, time.Second, "")
	}
	plan := Plan{Nodes: 3, Length: cmp.Or(f.length, time.Hour), Settle: seconds(0.5), Rounds: rounds}
	c = finishedRun{fake: f, err: m.run(ctx, plan)}
	c.run.Asked, c.run.LeftOut = leftOut(Options{Plan: plan, Asked: Kinds}, d)
	done()
	w.asking.Wait()
	w.waits.end()
	d.fill(&c.run)
	return c
}

func (c *finishedRun) events(kind string) (list []record.Event) {
	for _, e := range c.run.Events {
		if e.Kind == kind {
			list = append(list, e)
		}
	}
	return list
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

func TestEachFaultIsMadeAndUndone(t *testing.T) {
	for _, tc := range []struct {
		fault Fault
		want  string
	}{
		{Fault{Kind: KindKill, Nodes: []int{3}}, "2s kill 3|4s start 3"},
		{Fault{Kind: KindKill, AtLeader: true}, "2s kill 2|4s start 2"},
		{Fault{Kind: KindKillAll}, "2s kill 1|2s kill 2|2s kill 3|4s start 1|4s start 2|4s start 3"},
		{Fault{Kind: KindPause, Nodes: []int{1}}, "2s pause 1|4s resume 1"},
		{Fault{Kind: KindPartition, AtLeader: true, Shape: LeaderOneWayOut}, "2s cut 2>1|2s cut 2>3|4s mend 2>1|4s mend 2>3"},
		{Fault{Kind: KindSlowLinks, Nodes: []int{1}, Shape: OneWayIn, Delay: time.Millisecond}, "2s delay 2>1 1ms|2s delay 3>1 1ms|4s delay 2>1 0s|4s delay 3>1 0s"},
		{Fault{Kind: KindResetLinks, Nodes: []int{1}, Shape: OneWayOut}, "2s reset 1>2|2s reset 1>3"},
		{Fault{Kind: KindPower, Nodes: []int{1}, Stall: time.Second}, "2s freeze 1|3s power 1|4s start 1"},
		{Fault{Kind: KindPower, Stall: time.Second}, "2s freeze 1|2s freeze 3|3s power 1|3s power 2|3s power 3|4s start 1|4s start 3|5.5s start 2"},
		{Fault{Kind: KindPower, Nodes: []int{1}}, "2s power 1|4s start 1"},
		{Fault{Kind: KindDiskFull, Nodes: []int{1}}, "2s fill 1|4s free 1|4s start 1"},
		{Fault{Kind: KindDiskFreeze, Nodes: []int{1}}, "2s freeze 1|4s thaw 1"},
		{Fault{Kind: KindWipe, Nodes: []int{1}}, "2s wipe 1"},
		{Fault{Kind: KindClock, Nodes: []int{1}, Rate: 1.5, Jump: time.Second}, "2s bend 1 1.5 1s|4s bend 1 1 0s"},
		{Fault{Kind: KindClient, Client: 7}, "2s blackhole 7 true|4s blackhole 7 false"},
		{Fault{Kind: KindSilentHop, AtLeader: true, Shape: LeaderOneLink}, "2s silence 2>3"},
		{Fault{Kind: KindLostPackets, Shape: AllLinks, LossPercent: 5}, "2s lose 5|4s lose 0"},
		{Fault{Kind: KindCorrupt, Seed: 1}, "2s flip 3|2s wipe 3"},
		{Fault{Kind: KindCopy, Nodes: []int{1, 3}}, "2s copy 1|2s copy 3|2s snapshot 1|2s snapshot 3|4s remove copy 1|4s remove copy 3"},
		{Fault{Kind: KindClientPause}, "2s stop client|4s continue client"},
		{Fault{Kind: KindScript}, "2s inject 1|4s heal 1"},
	} {
		synctest.Test(t, func(t *testing.T) {
			tc.fault.From, tc.fault.Until = seconds(2), seconds(4)
			c := runRounds(t, newFake(), Round{Faults: []Fault{tc.fault}, Calm: seconds(6), End: seconds(9)})
			slices.Sort(c.done)
			if got := strings.Join(c.done, "|"); got != tc.want || c.err != nil {
				t.Errorf("%v: %s, want %s; %v", tc.fault, got, tc.want, c.err)
			}
			until := seconds(4)
			if tc.fault.Kind == KindPower && len(tc.fault.Nodes) == 0 {
				until += lastComesAfter
			}
			if e := c.events(string(tc.fault.Kind)); len(e) != 1 || e[0].From != int64(seconds(2)) || e[0].Until != int64(until) || e[0].Effect == "" {
				t.Errorf("%v is written down as %+v", tc.fault, e)
			}
			if e := c.events(record.CalmKind); len(e) != 1 || e[0].From != int64(seconds(6)) || e[0].Until != int64(seconds(9)) {
				t.Errorf("%v: calm is written down as %+v", tc.fault, e)
			}
			if e := c.events(record.ExitKind); len(e) != 0 {
				t.Errorf("%v: %+v", tc.fault, e)
			}
		})
	}
}

func TestAClientIsResetAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := runRounds(t, newFake(), Round{Faults: []Fault{{From: seconds(1), Until: seconds(1), Kind: KindClient, Client: 4}}, Calm: seconds(2), End: seconds(3)})
		if got := strings.Join(c.done, "|"); got != "1s reset 4" {
			t.Errorf("got %s", got)
		}
	})
}

func TestAFaultWaitsForTheNodeThatAnotherHolds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := runRounds(t, newFake(), Round{Faults: []Fault{
			{From: seconds(1), Until: seconds(4), Kind: KindKill, Nodes: []int{2}},
			{From: 2010 * time.Millisecond, Until: 3010 * time.Millisecond, Kind: KindPause, AtLeader: true},
			{From: seconds(3), Until: seconds(4), Kind: KindPower, AtLeader: true},
		}, Calm: seconds(6), End: seconds(9)})
		slices.Sort(c.done)
		if got := strings.Join(c.done, "|"); got != "1s kill 2|4.01s pause 2|4s start 2|5.01s power 2|5.01s resume 2|6.01s start 2" {
			t.Errorf("got %s", got)
		}
	})
}

func TestAnExitEventLeavesTheOutputToTheLog(t *testing.T) {
	m := &nemesis{cluster: newFake(), eventLog: newEventLog(time.Now(), t.Output())}
	m.exited(1, "failed", fmt.Errorf("node 1: %w", &cluster.ProcessError{Err: errors.New("exit status 1"), Output: "many lines"}))
	if got := m.eventLog.events[0].What; !strings.HasPrefix(got, "node 1 failed (exit status 1): ") {
		t.Errorf("got %q", got)
	}
}

func TestAnUnexpectedExitIsLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake()
		time.AfterFunc(seconds(2), func() { f.setDown(3, true) })
		c := runRounds(t, f, Round{Calm: seconds(6), End: seconds(9)})
		e := c.events(record.ExitKind)
		if len(e) != 1 || !slices.Equal(e[0].Nodes, []int{3}) || !strings.Contains(e[0].What, "the last") {
			t.Errorf("got %+v", e)
		}
	})
}

func TestANodeThatDoesNotStartAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake()
		f.badly = "start 1"
		c := runRounds(t, f, Round{Faults: []Fault{{From: seconds(1), Until: seconds(2), Kind: KindKill, Nodes: []int{1}}}, Calm: seconds(6), End: seconds(9)})
		if e := c.events(record.ExitKind); len(e) == 0 || !slices.Equal(e[0].Nodes, []int{1}) || c.err != nil {
			t.Errorf("got %+v, %v", e, c.err)
		}
	})
}

func TestWhatTheHarnessCanNotDoIsAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake()
		f.badly = "thaw"
		c := runRounds(t, f, Round{Faults: []Fault{{From: seconds(1), Until: seconds(2), Kind: KindDiskFreeze, Nodes: []int{1}}}, Calm: seconds(6), End: seconds(9)})
		if c.err == nil || !strings.Contains(c.err.Error(), "disk-freeze") {
			t.Errorf("got %v", c.err)
		}
	})
}

func (c *finishedRun) calmPhases() (text string) {
	for _, e := range c.events(record.CalmKind) {
		text += fmt.Sprintf("%v-%v ", time.Duration(e.From), time.Duration(e.Until))
	}
	return text
}

func TestLateHealingPostponesWhatFollows(t *testing.T) {
	for length, want := range map[time.Duration]string{seconds(12): "7.5s-10.5s 11s-13s ", seconds(10): "7.5s-10.5s "} {
		synctest.Test(t, func(t *testing.T) {
			f := newFake()
			f.takes, f.length = seconds(5), length
			kill := Fault{From: seconds(1), Until: seconds(2), Kind: KindKill, Nodes: []int{1}}
			c := runRounds(t, f, Round{Faults: []Fault{kill}, Calm: seconds(6), End: seconds(9)}, Round{Calm: seconds(10), End: seconds(12)})
			if got := c.calmPhases(); got != want {
				t.Errorf("a run of %v is calm at %s, want %s", length, got, want)
			}
		})
	}
}

func TestACalmPhaseInWhichTheMachineStallsIsRepeated(t *testing.T) {
	for slow, want := range map[time.Duration]string{standsStill: "1s-9s ", standsStill + 1: "9.5s-17.5s "} {
		synctest.Test(t, func(t *testing.T) {
			f := newFake()
			f.slow, f.slowFrom = slow, seconds(2)
			c := runRounds(t, f, Round{Calm: seconds(1), End: seconds(9)})
			if got := c.calmPhases(); got != want {
				t.Errorf("a stall of %v: calm at %s, want %s", slow, got, want)
			}
		})
	}
}

func TestAFaultWithoutEffectIsRepeatedAndLeftOut(t *testing.T) {
	for _, kind := range Kinds {
		synctest.Test(t, func(t *testing.T) {
			f := newFake()
			f.numb, f.badly = true, "wipe"
			fault := Fault{From: seconds(1), Until: seconds(2), Kind: kind, Nodes: []int{2}, Shape: OneWayOut, Rate: 1.5}
			c := runRounds(t, f, Round{Faults: []Fault{fault}, Calm: seconds(6), End: seconds(9)})
			want := 1 + repeatTries
			if kind == KindScript {
				want = 1
			}
			if got := c.events(string(kind)); len(got) != want {
				t.Errorf("%s: %+v, want %d", kind, got, want)
			}
			for _, asked := range c.run.Asked {
				if why := c.run.LeftOut[asked]; why != cmp.Or(sayIf(asked == string(kind), "no effect was seen"), "the run is too short") {
					t.Errorf("with only %s planned, %s is left out because %q", kind, asked, why)
				}
			}
		})
	}
}

func TestTheWallClockIsSetBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake()
		err := (&nemesis{cluster: f}).inject(t.Context(), Fault{Kind: KindWallClock, Jump: time.Hour}, nil).heal()
		if got := strings.Join(f.done, "|"); got != "0s step 1h0m0s|0s step -1h0m0s" || err != nil {
			t.Errorf("got %s, %v", got, err)
		}
	})
}

func TestAnUpgradeRestartsOneNodeAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := runRounds(t, newFake(), Round{Faults: []Fault{{From: seconds(1), Until: seconds(7), Kind: KindUpgrade}}, Calm: seconds(8), End: seconds(9)})
		var want []string
		for i := range 6 {
			want = append(want, fmt.Sprintf("%[1]ds end %[2]d|%[1]ds old %[3]v|%[1]ds start %[2]d", i+1, i%3+1, i < 3))
		}
		if got := strings.Join(c.done, "|"); got != strings.Join(want, "|") || c.run.LeftOut["upgrade"] != "" {
			t.Errorf("got %s, left out: %v", got, c.run.LeftOut)
		}
	})
}

func TestAPanicIsNoEffectOfAFault(t *testing.T) {
	const crash = "panic: boom\ngoroutine 1\n"
	for _, kind := range []Kind{KindDiskFull, KindCorrupt, KindCopy} {
		for logged, exits := range map[string]int{crash: 1, crash + `msg="starting ticketd"`: 0} {
			synctest.Test(t, func(t *testing.T) {
				f := newFake()
				f.logged = logged
				c := runRounds(t, f, Round{Faults: []Fault{{From: seconds(1), Until: seconds(2), Kind: kind, Nodes: []int{1}}}, Calm: seconds(6), End: seconds(9)})
				if e := c.events(record.ExitKind); len(e) != exits || exits > 0 && e[0].Log[0] != "panic: boom" {
					t.Errorf("%s with the log %q: %+v", kind, logged, e)
				}
			})
		}
	}
}

func TestWhatNodesSayOfThemselvesIsWrittenDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := runRounds(t, newFake(), Round{Calm: seconds(1), End: seconds(2)})
		if e := c.events(record.LeaderKind); len(e) != 1 || !slices.Equal(e[0].Nodes, []int{2}) {
			t.Errorf("leaders %+v", e)
		}
		if len(c.run.Digests) != 3 {
			t.Errorf("digests %+v", c.run.Digests)
		}
	})
}

func TestARunThatIsEndedIsUndone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake()
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(seconds(2), cancel)
		d := newEventLog(time.Now(), io.Discard)
		m := &nemesis{cluster: f, clients: fakeClients{f}, eventLog: d, reserved: newNodeReservations()}
		err := m.run(ctx, Plan{Nodes: 3, Rounds: []Round{{Faults: []Fault{
			{From: seconds(1), Until: seconds(60), Kind: KindPause, Nodes: []int{1}},
			{From: seconds(30), Until: seconds(60), Kind: KindPause, Nodes: []int{2}},
		}, Calm: seconds(70), End: seconds(80)}}})
		if got := strings.Join(f.done, "|"); got != "1s pause 1|2s resume 1" || !errors.Is(err, context.Canceled) {
			t.Errorf("got %s, %v", got, err)
		}
	})
}

func TestNoStoreIsLostWhileANodeIsDown(t *testing.T) {
	for _, kind := range []Kind{KindWipe, KindCorrupt, KindRevert} {
		synctest.Test(t, func(t *testing.T) {
			f := newFake()
			f.setDown(3, true)
			c := runRounds(t, f, Round{Faults: []Fault{{From: seconds(1), Until: seconds(2), Kind: kind, Nodes: []int{1}}}, Calm: seconds(6), End: seconds(9)})
			if len(c.done) > 0 || c.run.LeftOut[string(kind)] == "" {
				t.Errorf("%s: done %q, left out %v", kind, c.done, c.run.LeftOut)
			}
		})
	}
}
