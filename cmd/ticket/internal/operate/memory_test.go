package operate

import (
	"strings"
	"testing"
)

func TestStatusOfAClusterInMemory(t *testing.T) {
	view := func(third, memory string) string {
		return `"ready":true,"survives_loss":false,"memory":{"quorum":2` + memory + `},` +
			`"members":[{"node":1,"up":true},{"node":2,"up":true,"http":"n2:1"},{"node":3,"up":true` + third + `}]`
	}
	healthy, waiting := view("", ""), `"grants_in_s":48,`
	for _, c := range []struct{ asked, other, want string }{
		{healthy, healthy, "OK: cluster c has a leader, and all 3 voters are up"},
		{view(`,"kind":"learner"`, ""), healthy, "DEGRADED: cluster c has a leader, but node 3 does not vote yet; one more restart could cost all locks"},
		// The member that is asked has restarted, so only the other knows what has happened.
		{waiting + healthy, waiting + view("", `,"last_loss":{"what":"two had restarted","ago_s":12}`),
			"12s ago, because two had restarted.\n    The cluster has repaired itself, and grants resume in 48s."},
	} {
		if got := statusAmong(t, c.asked, c.other, ""); !strings.Contains(got, c.want) || !strings.Contains(got, "2 of the 3 members") {
			t.Errorf("no %q, or no quorum, in\n%s", c.want, got)
		}
	}
}
