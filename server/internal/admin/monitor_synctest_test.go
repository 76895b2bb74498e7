package admin

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/internal/api"
)

// monitored runs a Monitor for so many seconds, on a status that depends on the second.
func monitored(t *testing.T, seconds time.Duration, at func(second uint64) api.Status) *Monitor {
	began := time.Now()
	m := NewMonitor(func(context.Context) (api.Status, error) { return at(uint64(time.Since(began) / time.Second)), nil })
	go m.Run(t.Context().Done())
	time.Sleep(seconds * time.Second)
	synctest.Wait()
	return m
}

func TestRatesCoverAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rates := monitored(t, 4001, func(second uint64) api.Status {
			s := clusterStatus("uuu")
			s.GrantsApplied, s.WaitsTotal, s.Ready = 7*second, 2*second, second != 1005
			s.LastToken = s.GrantsApplied
			if second > 2005 {
				s.LastToken += 1e12 // a new leader's token floor
			}
			if second > 2505 {
				s.LastToken += 1000 // one that is so near that it could pass for grants
			}
			if second == 3005 {
				s.Members[0].Lag = new(uint64(api.LagMaxEntries + 1))
			}
			return s
		}).Rates()
		unknown := 0
		for _, r := range rates {
			if r.Grants == nil {
				unknown++
			} else if *r.Grants != 7 || *r.Waits != 2 {
				t.Errorf("%v s ago: %v grants, %v waits", r.AgoS, *r.Grants, *r.Waits)
			}
		}
		if len(rates) != ratesMax || rates[0].AgoS+rates[0].ForS != 3600 || unknown != 2 {
			t.Errorf("%d points from %+v, %d unknown", len(rates), rates[0], unknown)
		}
	})
}

// Each phase lasts 100 s, and nobody looks until 50 s into the last.
func TestProblemSaysWhatAndSinceWhen(t *testing.T) {
	for phases, want := range map[string]struct {
		text string
		forS float64
	}{
		"uud uuu":           {},
		"uuu uud":           {"Node 3 does not answer: locks still work, but not if another node fails.", 50},
		"uuu uud dud uud":   {"Node 3 does not answer", 250},
		"uud uuu uud":       {"Node 3 does not answer", 50},
		"uuu uud ddd":       {"2 of 3 nodes do not answer: nobody gets a lock until one is back; held locks stay held", 50},
		"uuu duu":           {"This node is not ready (no leader)", 50},
		"uuu ulu":           {"Node 2 does not vote yet: locks still work, but not", 50},
		"uuh uuu uuh uuh":   {"The disk of node 3 hangs: locks still work, but not", 150},
		"uuuuu uuuud":       {"Node 5 does not answer: locks still work, even if", 50},
		"uuuuu uuuud uduud": {"Nodes 2 and 5 do not answer: locks still work, but not", 50},
		"uuuuu ddddd":       {"4 of 5 nodes do not answer: nobody gets a lock until 2 are back", 50},
	} {
		synctest.Test(t, func(t *testing.T) {
			list := strings.Fields(phases)
			m := monitored(t, time.Duration(100*len(list)-50), func(second uint64) api.Status { return clusterStatus(list[second/100]) })
			s, _ := m.Status(t.Context())
			if p := s.Problem; (p == nil) != (want.text == "") || p != nil && (p.ForS != want.forS || !strings.HasPrefix(p.What+": "+p.Meaning, want.text)) {
				t.Errorf("%s: %+v", phases, p)
			}
		})
	}
}
