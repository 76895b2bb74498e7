//go:build compat

package membership

import (
	"errors"
	"strings"
	"testing"

	"ticketing/benchmarks"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/need"
)

func TestARestartedMemberRejoinsAmongReleases(t *testing.T) {
	newest := cluster.Releases[len(cluster.Releases)-1:]
	for _, release := range need.Size(newest, cluster.Releases) {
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
			var ms [2][]float64
			for pair := 0; b.Loop(); pair++ {
				for _, i := range []int{pair % 2, 1 - pair%2} { // neither always goes first
					ms[i] = append(ms[i], 1000*r.check(b, mix{program: programs[i]}).Seconds())
				}
			}
			released, today := benchmarks.Median(ms[0]), benchmarks.Median(ms[1])
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(released, "released-ms")
			b.ReportMetric(today, "today-ms")
			b.ReportMetric(today/released, "ratio")
		})
	}
}

func TestAJoinAmongReleasesSaysWhatToDo(t *testing.T) {
	for _, release := range []cluster.Release{cluster.Release100, cluster.Release110} {
		c := cluster.ForTest(t, cluster.Options{Program: release.Program(t, "ticketd"), Nodes: members})
		m, err := c.NewMachine(cluster.Site{Command: cluster.Command{Program: ticketd(t)}})
		if err := errors.Join(err, c.Start(1)); err != nil {
			t.Fatal(err)
		}
		if out, err := c.JoinCommand(m, 1, 0).CombinedOutput(); err == nil || !strings.Contains(string(out), "a release before 1.2.0") {
			t.Errorf("%v: %v: %s", release, err, out)
		}
	}
}
