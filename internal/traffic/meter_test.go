package traffic

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"ticketing/lock"
	"ticketing/test/kit/need"
)

func TestRatesCoverTheLatestCompleteSeconds(t *testing.T) {
	var m Meter
	a, b := lock.User{Name: "team", Host: "a"}, lock.User{Name: "team", Host: "b"}
	for i := range 10 {
		m.Add(time.Duration(i)*time.Second+time.Millisecond, a, Counts{Requests: 1 << i})
	}
	m.Add(8*time.Second, b, Counts{Requests: 1, Refusals: 1})
	m.Add(3*time.Second, b, Counts{Requests: 1000}) // from an event loop that has stood still
	for now, want := range map[time.Duration]map[lock.User]Counts{
		9100 * time.Millisecond:  {a: {Requests: 32 + 64 + 128}},
		9500 * time.Millisecond:  {a: {Requests: 64 + 128 + 256}, b: {1, 1}},
		12500 * time.Millisecond: {a: {Requests: 512}},
		13500 * time.Millisecond: {},
	} {
		if names, users := m.Recent(now); !maps.Equal(users, want) || names["team"] != want[a].plus(want[b]) {
			t.Errorf("at %v: %v and %v, want %v", now, names, users, want)
		}
	}
	if got := m.Totals()["team"]; got != (Counts{1023 + 1001, 1}) {
		t.Errorf("in all: %v", got)
	}
}

// The heavy host sends less at a time than the others, and begins when they have filled the meter.
func TestAHeavyHostIsFoundAmongAHundredThousandInBoundedMemory(t *testing.T) {
	need.Slow(t)
	const hosts, begins, every = 100_000, 20_000, 20
	var m Meter
	heavy := lock.User{Host: "heavy"}
	for at := time.Duration(0); at < Period; at += time.Second {
		for i := range hosts {
			m.Add(at, lock.User{Host: fmt.Sprint(at, i)}, Counts{Requests: 3})
			if i >= begins && i%every == 0 {
				m.Add(at, heavy, Counts{Requests: 1})
			}
		}
	}
	for _, s := range m.seconds {
		if len(s.users) >= usersMax {
			t.Errorf("second %d has %d users", s.number, len(s.users))
		}
	}
	const sent = periodSeconds * (hosts - begins) / every
	names, users := m.Recent(Period + lateness)
	if got := users[heavy].Requests; got < sent*95/100 || got > sent {
		t.Errorf("%d requests of the heavy host, want nearly %d", got, sent)
	}
	if got, want := names[""].Requests, uint64(periodSeconds*3*hosts+sent); got != want {
		t.Errorf("%d requests of the name, want %d", got, want)
	}
}
