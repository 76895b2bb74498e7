package input

import (
	"testing"
	"time"

	"ticketing/client"
)

func TestWaitValues(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"0": 0, "90": 90 * time.Second, " 5m\r": 5 * time.Minute, "720h": 720 * time.Hour, "forever": Forever, "99999999999": Forever,
		"": -1, "-1": -1, "1.5": 1500 * time.Millisecond, "1m30": -1, "soon": -1,
	} {
		var got WaitTime
		if err := got.UnmarshalText([]byte(text)); (err != nil) != (want < 0) || err == nil && time.Duration(got) != want {
			t.Errorf("%q: got %v, %v", text, time.Duration(got), err)
		}
	}
}

func TestALeaseInDays(t *testing.T) {
	var lease LeaseTime
	if err := lease.UnmarshalText([]byte("49d")); err != nil || time.Duration(lease) != 49*24*time.Hour {
		t.Errorf("%v, %v", time.Duration(lease), err)
	}
}

// FuzzDurations: the three kinds of flag agree wherever their ranges overlap.
func FuzzDurations(f *testing.F) {
	for _, text := range []string{"90", " 500ms\r", "forever", "49d", "50d", "18446744073709551616", "-1", "1e3"} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var plain Duration
		var wait WaitTime
		var lease LeaseTime
		plainErr, waitErr, leaseErr := plain.UnmarshalText(text), wait.UnmarshalText(text), lease.UnmarshalText(text)
		d := time.Duration(plain)
		if isLease := plainErr == nil && d >= client.MinLease && d <= client.MaxLease; isLease != (leaseErr == nil) || isLease && time.Duration(lease) != d {
			t.Errorf("%q is %v, %v, but as a lease %v, %v", text, d, plainErr, time.Duration(lease), leaseErr)
		}
		want := min(d, Forever)
		if plainErr != nil {
			want = Forever
		}
		if plainErr == nil && waitErr != nil || waitErr == nil && time.Duration(wait) != want {
			t.Errorf("%q is %v, %v, but as a wait %v, %v", text, d, plainErr, time.Duration(wait), waitErr)
		}
	})
}
