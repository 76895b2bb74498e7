package operate

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

func TestStatusSaysWhenItHasNotReachedTheLeader(t *testing.T) {
	// view is the status of a member of a healthy cluster. The test asks node 1.
	view := func(role string, leader int, leaderHTTP string) string {
		var members []string
		for node := 1; node <= 3; node++ {
			member := fmt.Sprintf(`{"node":%d,"up":true,"http":"n%d:1"}`, node, node)
			if node == leader {
				member = fmt.Sprintf(`{"node":%d,"up":true,"http":%q,"role":"leader"}`, node, leaderHTTP)
			}
			members = append(members, member)
		}
		return fmt.Sprintf(`"ready":true,"survives_loss":true,"role":%q,"members":[%s]`, role, strings.Join(members, ","))
	}
	follower := view("follower", 2, "n2:1")
	leader := view("leader", 2, "n2:1")

	for name, c := range map[string]struct {
		bodies  [3]string
		reached bool
	}{
		"the leader is asked, and no follower answers": {bodies: [3]string{view("leader", 1, "n1:1")}, reached: true},
		"the leader answers, and a follower does not":  {bodies: [3]string{follower, leader}, reached: true},
		"the leader does not answer":                   {bodies: [3]string{follower, "", follower}},
		"the leader has no HTTP address":               {bodies: [3]string{view("follower", 2, ""), leader, follower}},
		"the leader's HTTP address is on its loopback": {bodies: [3]string{view("follower", 2, "127.0.0.1:1"), leader, follower}},
		"a follower answers at the leader's address":   {bodies: [3]string{view("follower", 2, "n3:1"), leader, follower}},
	} {
		t.Run(name, func(t *testing.T) {
			got := statusAmong(t, c.bodies[:]...)
			verdict, rest, _ := strings.Cut(got, "\n")
			// The manual's procedures wait for this, also on machines to which the leader's HTTP port is closed.
			if !regexp.MustCompile(`^OK.* 3 voters`).MatchString(verdict) {
				t.Errorf("a script that waits for OK would hang:\n%s", got)
			}
			warned := strings.Contains(verdict, "but this machine has not reached the leader, node 2")
			advised := strings.Contains(rest, "ticket member lead")
			if warned == c.reached || advised == c.reached {
				t.Errorf("the leader was reached: %t, but it prints\n%s", c.reached, got)
			}
		})
	}
}

func TestASpareSaysWhenTheSoleVoterHasNotAnswered(t *testing.T) {
	spare := `"ready":true,"role":"learner","members":[{"node":1,"up":true,"kind":"spare"},{"node":2,"up":true,"http":"n2:1","role":"leader"}]`
	verdict, _, _ := strings.Cut(statusAmong(t, spare, ""), "\n")
	if !strings.HasSuffix(verdict, "but this machine has not reached the leader, node 2") {
		t.Errorf("the verdict is %q", verdict)
	}
}
