package node

import (
	"math"
	"reflect"
	"testing"

	"ticketing/consensus"
)

const millisecond = second / 1000

// measuringTime is how long members take to know each other's Pace.
const measuringTime = (roundTripsKept + 4) * testElection

// waitsItsNumber makes each member wait for a CPU as many milliseconds as its number says.
func waitsItsNumber(cfg *Config) {
	cfg.CPUWait = func() consensus.MonotonicTime { return consensus.MonotonicTime(cfg.Consensus.Node) * millisecond }
}

// waitWithDelays lets time pass, in which messages arrive late, but in order. Those still under way at its end are lost.
func (tr *trio) waitWithDelays(span consensus.MonotonicTime, delay func(link) consensus.MonotonicTime) {
	type packet struct {
		due     consensus.MonotonicTime
		message consensus.Message
	}
	clock, underWay := &tr.replicas[0].now, map[link][]packet{}
	tr.drop = func(from consensus.NodeID, s *consensus.Send) bool {
		way := link{from, s.To}
		underWay[way] = append(underWay[way], packet{*clock + delay(way), s.Message})
		return true
	}
	end := *clock + span
	tr.pass(func() bool {
		for way := range underWay {
			for ; len(underWay[way]) > 0 && underWay[way][0].due <= *clock+millisecond; underWay[way] = underWay[way][1:] {
				tr.replicas[way.to-1].node.Message(way.from, &underWay[way][0].message)
			}
		}
		return *clock >= end
	})
	tr.drop = nil
}

func TestEveryMemberKnowsHowFarEachIsFromAQuorum(t *testing.T) {
	for _, far := range []consensus.MonotonicTime{20 * millisecond, 70 * millisecond} {
		tr, leader, _, _ := healthyTrio(t, waitsItsNumber)
		if p := leader.node.Pace(leader.id()); p != (Pace{}) {
			t.Errorf("after a few pings: %+v", p)
		}
		tr.waitWithDelays(measuringTime, func(way link) consensus.MonotonicTime {
			switch now := leader.now; {
			case way.from == leader.id() || way.to == leader.id():
				return far
			case now/second%3 != 0: // mostly the followers are busy, which is no distance
				return 50 * millisecond
			}
			return millisecond
		})
		for _, observer := range tr.replicas {
			for _, r := range tr.replicas {
				want := Pace{QuorumRoundTrip: 2 * millisecond, CPUWait: consensus.MonotonicTime(r.id()) * millisecond}
				if r == leader {
					want.QuorumRoundTrip = 2 * far
				}
				if got := observer.node.Pace(r.id()); got != want {
					t.Errorf("node %d has %+v for node %d, want %+v", observer.id(), got, r.id(), want)
				}
			}
		}
	}
}

func TestAPaceIsForgottenWhenItsMemberSendsNoMore(t *testing.T) {
	tr, leader, a, b := healthyTrio(t, waitsItsNumber)
	tr.wait(measuringTime)
	if leader.node.Pace(a.id()) == (Pace{}) {
		t.Fatal("there is none to forget")
	}
	a.node.cfg.CPUWait = nil // as after a rollback
	tr.wait(noticeTime)
	if old, other := leader.node.Pace(a.id()), leader.node.Pace(b.id()); old != (Pace{}) || other == (Pace{}) {
		t.Errorf("%+v of the silent member, and %+v of the other", old, other)
	}
}

func TestAPaceIsAPlainPingToAReleasedMember(t *testing.T) {
	const most = paceMax * microsecond
	for sent, want := range map[Pace]Pace{{1, 1500}: {microsecond, 2 * microsecond}, {math.MaxInt64 / 2, most}: {most, most}} {
		m := sent.ping(2)
		if got, ok := paceIn(&m); !ok || got != want {
			t.Errorf("%v arrives as %v, %v", sent, got, ok)
		}
		if _, isReport := reportIn(&m); isReport || m.Commit < 1<<62 || m.Commit > math.MaxInt64 {
			t.Errorf("the commit index is %#x", m.Commit)
		}
		if m.Commit = consensus.Ping(2).Commit; !reflect.DeepEqual(m, consensus.Ping(2)) {
			t.Errorf("more than the commit index differs from a ping: %+v", m)
		}
	}
}
