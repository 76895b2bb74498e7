package latency

import (
	"slices"
	"testing"
	"time"
)

type recorded []float64

func (r *recorded) Update(seconds float64) { *r = append(*r, seconds) }

// offer begins operations, numbered from 0, at four times the rate of sampling.
func offer(s *Sampler, operations uint64) {
	for i := range operations {
		if now := time.Duration(i) * sampleInterval / 4; s.Due(now) {
			s.Begin(i, now)
		}
	}
}

func TestAStallShowsInEverySampleThatItDelays(t *testing.T) {
	var got recorded
	s := Sampler{Histogram: &got}
	offer(&s, 16)
	s.End(8, 100*time.Millisecond)
	if want := (recorded{0.1, 0.099, 0.098}); !slices.Equal(got, want) {
		t.Errorf("recorded %v, want %v", got, want)
	}
	if s.Awaits(11) || !s.Awaits(12) {
		t.Errorf("open samples: %v, want only number 12", s.open)
	}
}

func TestOpenSamplesAreBounded(t *testing.T) {
	var s Sampler
	if offer(&s, 8*openMax); len(s.open) != openMax {
		t.Errorf("%d samples are open", len(s.open))
	}
}
