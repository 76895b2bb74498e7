//go:build compat

package membership

import (
	"slices"
	"testing"
	"time"

	"ticketing/test/cluster"
)

func TestARestartedMemberRejoinsAmongReleases(t *testing.T) {
	for _, release := range cluster.Releases {
		today, old := ticketd(t), release.Program(t, "ticketd")
		for name, m := range map[string]mix{
			"today's among " + release.Name: {program: today, oldProgram: old, othersAreOld: true, othersTrustTCP: release == cluster.Release100},
			release.Name + " among today's": {program: today, oldProgram: old, memberIsOld: true},
		} {
			for _, r := range restarts {
				t.Run(name+"/"+r.name, func(t *testing.T) {
					t.Parallel()
					r.check(t, m)
				})
			}
		}
	}
}

// BenchmarkRejoin reports the median time until a cluster is whole again, from pairs of
// runs with today's ticketd and with that of release 1.1.0, which did not look for copies.
func BenchmarkRejoin(b *testing.B) {
	programs := [2]string{cluster.Release110.Program(b, "ticketd"), ticketd(b)}
	for _, r := range restarts {
		b.Run(r.name, func(b *testing.B) {
			var took [2][]time.Duration
			for pair := 0; b.Loop(); pair++ {
				for _, i := range []int{pair % 2, 1 - pair%2} { // neither always goes first
					took[i] = append(took[i], r.check(b, mix{program: programs[i]}))
				}
			}
			released, today := medianMs(took[0]), medianMs(took[1])
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(released, "released-ms")
			b.ReportMetric(today, "today-ms")
			b.ReportMetric(today/released, "ratio")
		})
	}
}

func medianMs(times []time.Duration) float64 {
	slices.Sort(times)
	return times[len(times)/2].Seconds() * 1000
}
