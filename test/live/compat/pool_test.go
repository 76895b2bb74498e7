//go:build compat

package compat

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"ticketing/client"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// The hosts of a lab are upgraded one by one, so jobs with and without stamps share a queue.
func TestJobsOfTwoReleasesGetHealthyDevicesInTheOrderOfArrival(t *testing.T) {
	forEach(t, []version{release170, today}, func(t *testing.T, server version) {
		s := server.serveInMemory(t)
		keys := []string{"a", "b", "c", "d"}
		file := writeFile(t, "devices", strings.Join(keys, "\n"))
		c := require.Value(client.Dial(t.Context(), []string{s.Addr}))
		defer c.Close()
		gate := require.Value(c.AcquireSet(t.Context(), keys, client.WithLease(time.Hour)))

		random := rand.New(rand.NewPCG(need.Seed(t), 0))
		var jobs []func() result
		for i := range 16 {
			commands := []version{release170, today}[random.IntN(2)]
			take := fmt.Sprint(1 + random.IntN(len(keys)))
			jobs = append(jobs, start(t, commands.ticket(t, s, "run", "--pool", file, "--take", take, "--", "printenv", "TICKET_TOKEN")))
			require.Eventually(t, "the job has arrived", func() bool { return require.Value(c.Inspect(t.Context(), "a")).Waiters == i+1 })
		}
		require.NoError(t, gate.Release(t.Context()))

		earlier := gate.Token()
		for i, wait := range jobs {
			r := wait()
			token, _ := strconv.ParseUint(strings.TrimSpace(string(r.stdout)), 10, 64)
			if r.end != succeeded || token <= earlier {
				t.Fatalf("job %d: %s, with the token %d after %d\n%s", i, r.end, token, earlier, r.stderr)
			}
			earlier = token
		}
	})
}
