package loop

import (
	"slices"
	"testing"
)

func withIdleLoops(count int) *Server {
	s := new(Server)
	for range count {
		s.loops = append(s.loops, &ioLoop{frontend: new(frontend)})
	}
	return s
}

// assignMany adds connections, and returns how many of them each loop got. It leaves out the loops that got none.
func assignMany(s *Server, conns int) map[*ioLoop]int {
	got := map[*ioLoop]int{}
	for range conns {
		got[s.assign()]++
	}
	return got
}

func TestLoopsComeIntoUseWithTheConnections(t *testing.T) {
	for _, c := range []struct{ loops, conns, want int }{
		{1, 1000, 1}, {3, 3, 3}, {7, 7, 7},
		{8, 64, 4}, {8, 128, 8},
		{15, 64, 5}, {15, 128, 10}, {15, 192, 15},
		{31, 4, 4}, {31, 64, 4}, {31, 128, 8}, {31, 400, 31},
	} {
		if got := len(assignMany(withIdleLoops(c.loops), c.conns)); got != c.want {
			t.Errorf("%d connections use %d of %d loops, want %d", c.conns, got, c.loops, c.want)
		}
	}
}

func TestThousandsOfConnectionsAreSpreadEvenly(t *testing.T) {
	const each = 100
	for loops := 1; loops <= IOLoopsMax; loops++ {
		for _, got := range assignMany(withIdleLoops(loops), each*loops) {
			if got != each {
				t.Fatalf("one of %d loops has %d connections, want %d", loops, got, each)
			}
		}
	}
}

// They may belong to one program that pipelines its requests, while all earlier connections are idle.
func TestSuccessiveConnectionsDoNotCrowdOnOneLoop(t *testing.T) {
	const successive = 16
	for loops := loopsPerGroupMin; loops <= IOLoopsMax; loops++ {
		s := withIdleLoops(loops)
		for earlier := 0; earlier < 1000; earlier += successive {
			if got := len(assignMany(s, successive)); got < loopsPerGroupMin {
				t.Fatalf("after %d connections, the next %d share %d of %d loops", earlier, successive, got, loops)
			}
		}
	}
}

func TestLoopsFallOutOfUseWhenTheConnectionsHaveGone(t *testing.T) {
	s := withIdleLoops(IOLoopsMax)
	for l, conns := range assignMany(s, 1000) {
		for range conns {
			l.load.Add(-1)
		}
	}
	for l := range assignMany(s, connsPerLoopGroup) {
		if i := slices.Index(s.loops, l); i >= loopsPerGroupMin {
			t.Errorf("loop %d is still in use", i)
		}
	}
}

func TestAllLoopsAreInUseIfTheConfigurationSaysSo(t *testing.T) {
	s := withIdleLoops(IOLoopsMax)
	s.cfg.UseAllLoops = true
	if got := len(assignMany(s, IOLoopsMax)); got != IOLoopsMax {
		t.Errorf("%d of %d loops are in use", got, IOLoopsMax)
	}
}
