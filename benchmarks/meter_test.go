package benchmarks

import (
	"math"
	"slices"
	"testing"
	"time"
)

const second = int64(time.Second)

func TestWarmUpAndHoldTimeAreNotMeasured(t *testing.T) {
	w := newWorker(Config{HoldTime: time.Second})
	w.start = time.Now()
	c := newConn(w, 1)
	c.begin(0, -3*second/2)
	// Each request takes 1/8 s, so pairs end at -0.25 s, 1 s and 2.25 s.
	for now := -3 * second / 2; now < 2*second; {
		now += second / 8
		c.onGranted(0, now)
		if w.releaseDue(now + second - 1); c.pairs[0].state != holding {
			t.Fatal("released early")
		}
		w.releaseDue(now + second)
		now += second + second/8
		w.tick(now, 3*second)
		if err := c.act(reply{0, released}, now); err != nil {
			t.Fatal(err)
		}
	}
	w.closeMeter()
	var pairs []uint64
	cfg := Config{OnInterval: func(i Interval) error { pairs = append(pairs, i.Pairs); return nil }}
	total := cfg.collect([]*worker{w}, nil)
	if !slices.Equal(pairs, []uint64{0, 1, 1}) || total.Length != 2250*time.Millisecond || math.Abs(total.Micros(100)-250_000) > 250 {
		t.Errorf("pairs %v in %v, max %v µs", pairs, total.Length, total.Micros(100))
	}
}

func TestWhenTheGeneratorIsTheLimit(t *testing.T) {
	for want, results := range map[bool][]Result{
		true:  {{Busy: 0.99}, {Rate: 100, Busy: 0.99, RateMissed: true}, {Rate: 100, Seconds: 1, Late: 5}},
		false: {{Busy: 0.5}, {Rate: 100, Busy: 0.99}, {Rate: 100, Seconds: 1, Late: 90, NoSlot: 90, RateMissed: true}},
	} {
		for _, r := range results {
			if r.generatorLimited() != want {
				t.Errorf("want %v of %#v", want, r)
			}
		}
	}
}

func secondsWith(start time.Time, pairs ...uint64) (intervals []Interval) {
	for n, count := range pairs {
		intervals = append(intervals, Interval{start.Add(time.Duration(n) * time.Second), time.Second, count, 0, newLatencies()})
	}
	return intervals
}

func TestMergeAlignsSeconds(t *testing.T) {
	start := time.Now()
	merged, _ := MergeLogs([]Log{
		{"late", []LoggedRun{{Setup: &Setup{}, Seconds: secondsWith(start.Add(800*time.Millisecond), 10, 20)}}},
		{"early", []LoggedRun{{Setup: &Setup{}, Seconds: secondsWith(start, 1, 2)}}},
	})
	seconds := merged[0].Seconds
	total := merged[0].Total
	if got := ofWholeSeconds(seconds, Interval.PairsPerSec); !slices.Equal(got, []float64{1, 12, 20}) || total.Pairs != 33 {
		t.Errorf("got %v, %d in all", got, total.Pairs)
	}
}

func TestRunsDifferOnlyBeyondNoiseAndDrift(t *testing.T) {
	before := secondsWith(time.Now(), 1000, 1001, 1002, 1003, 1004)
	for after, want := range map[[5]uint64]bool{
		{1100, 1101, 1102, 1103, 1104}: true, {900, 901, 902, 903, 904}: true,
		{1010, 1011, 1012, 1013, 1014}: false, {800, 900, 1100, 1200, 1300}: false,
	} {
		if d, err := Compare(before, secondsWith(time.Now(), after[:]...)); err != nil || d[0].Differs != want || d[1].Differs {
			t.Errorf("%v: %+v, error %v", after, d, err)
		}
	}
	if _, err := Compare(before, before[:4]); err == nil {
		t.Error("four seconds are compared")
	}
}

func TestMedian(t *testing.T) {
	for want, values := range map[float64][]float64{0: nil, 3: {3}, 5: {9, 1, 5}, 2.5: {4, 1, 3, 2}} {
		if got := Median(values); got != want {
			t.Errorf("of %v: %v", values, got)
		}
	}
}
