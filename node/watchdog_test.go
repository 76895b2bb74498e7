package node

import (
	"slices"
	"testing"

	"ticketing/consensus"
	"ticketing/test/kit/need"
)

// wait lets d pass.
func (tr *trio) wait(d consensus.MonotonicTime) {
	end := tr.replicas[0].now + d
	tr.pass(func() bool { return tr.replicas[0].now >= end })
}

func (r *replica) id() consensus.NodeID { return r.node.cfg.Consensus.Node }

func (r *replica) seesUp(other *replica) bool { return r.node.Up(other.id()) }

func TestAnySetOfSilentConnectionsRecoversWithinThreeSeconds(t *testing.T) {
	need.Slow(t)
	links := []link{{1, 2}, {1, 3}, {2, 1}, {2, 3}, {3, 1}, {3, 2}}
	for set := 1; set < 1<<len(links); set++ {
		tr := newTrio(t)
		tr.follower(tr.leader(nil))
		for i, l := range links {
			if set>>i&1 == 1 {
				tr.silent[l] = true
			}
		}
		tr.wait(3 * second)
		if len(tr.silent) > 0 {
			t.Errorf("set %06b: still silent: %v", set, tr.silent)
		}
		if !slices.ContainsFunc(tr.replicas[:], func(r *replica) bool { return r.node.Serving() }) {
			t.Errorf("set %06b: nobody serves", set)
		}
	}
}

func TestAnIdleClusterKeepsItsConnections(t *testing.T) {
	tr := newTrio(t)
	tr.wait(10 * second)
	if tr.redials > 0 {
		t.Errorf("%d redials", tr.redials)
	}
}

func TestUpMeansHasAnsweredLately(t *testing.T) {
	tr := newTrio(t)
	tr.follower(tr.leader(nil))
	for _, away := range tr.replicas {
		for _, tr.cut = range []consensus.NodeID{away.id(), 0} {
			tr.wait(4 * testElection)
			for _, r := range tr.replicas {
				if want := tr.cut == 0; r != away && (r.seesUp(away) != want || away.seesUp(r) != want) {
					t.Errorf("nodes %d and %d see %v and %v, want %v", r.id(), away.id(), r.seesUp(away), away.seesUp(r), want)
				}
			}
		}
	}
}

func TestWatchdogRedialsAfterSilence(t *testing.T) {
	const interval, lastAnswer = 10, 100
	large := &consensus.Message{Data: make([]byte, bulkBytes)}
	for _, c := range []struct {
		name string
		// round comes before each tick, and reports whether the process runs.
		round func(w *watchdog, now consensus.MonotonicTime) bool
		want  consensus.MonotonicTime
	}{
		{"silence", func(*watchdog, consensus.MonotonicTime) bool { return true }, 130},
		{"a new connection starts over", func(w *watchdog, now consensus.MonotonicTime) bool {
			w.connected = now == 125
			return true
		}, 155},
		{"its own pause does not count", func(_ *watchdog, now consensus.MonotonicTime) bool { return now >= 500 }, 530},
		{"large messages get longer, but not for ever", func(w *watchdog, _ consensus.MonotonicTime) bool {
			w.carried(large)
			return true
		}, 300},
	} {
		w := &watchdog{answered: true}
		now := consensus.MonotonicTime(lastAnswer)
		for _, redial := w.tick(now, interval); !redial && now < 1000; {
			now++
			if c.round(w, now) {
				_, redial = w.tick(now, interval)
			}
		}
		if now != c.want {
			t.Errorf("%s: hangs up at %d, want %d", c.name, now, c.want)
		}
	}
}
