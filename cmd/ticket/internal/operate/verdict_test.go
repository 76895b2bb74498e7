package operate

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

func TestTheVerdictOnFullDisksAndConnections(t *testing.T) {
	// view is the status of a member of a cluster that node 2 leads. The test asks node 1. The
	// arguments are further fields: of the status, and of nodes 2 and 3. Node 4 is a spare.
	view := func(status, two, three string) string {
		return fmt.Sprintf(`"ready":true,"survives_loss":true,"members":[{"node":1,"up":true},{"node":2,"up":true,"http":"n2:1","role":"leader"%s},`+
			`{"node":3,"up":true,"http":"n3:1"%s},{"node":4,"up":true,"kind":"spare"}]%s`, two, three, status)
	}
	// Servers up to release 1.5.0 have only these figures, each of its own.
	withFreeBytes := func(free int) string {
		return view(fmt.Sprintf(`,"vitals":{"disk":{"free_bytes":%d,"size_bytes":1000000000}}`, free), "", "")
	}
	withConnections := func(used int) string {
		return view(fmt.Sprintf(`,"vitals":{"limits":[{"name":"max-conns","used":%d,"max":100}]}`, used), "", "")
	}
	const (
		diskFull = `,"disk_full":true`
		refusing = `,"refuses_clients":true`

		ok        = `^OK: `
		refuses   = `^DEGRADED: --max-conns is reached.*; the members are healthy$`
		threeFull = `^DEGRADED: .* the disk of node 3 has no room for its next log file$`
	)
	healthy := view("", "", "")
	for name, c := range map[string]struct {
		bodies [3]string
		want   string
	}{
		"a full disk that only the follower tells of": {[3]string{view("", "", diskFull)}, threeFull},
		"two full disks":                    {[3]string{view("", diskFull, diskFull)}, `the disks of nodes 2 and 3 have no room for their next log files$`},
		"a full disk in the waiting period": {[3]string{view(`,"grants_in_s":9`, "", diskFull)}, threeFull},
		"a full disk that is also behind":   {[3]string{view("", "", diskFull+`,"condition":"behind"`)}, threeFull},
		"a spare's full disk":               {[3]string{strings.Replace(healthy, `"spare"`, `"spare"`+diskFull, 1)}, ok},
		"a released member's full disk":     {[3]string{healthy, healthy, withFreeBytes(18e6)}, threeFull},
		"a released server's own full disk": {[3]string{withFreeBytes(0)}, `the disk of node 1 has no room`},
		"a nearly full disk":                {[3]string{healthy, healthy, withFreeBytes(19e6)}, ok},
		"a disk of unknown size":            {[3]string{view(`,"vitals":{"disk":{}}`, "", "")}, ok},

		"a full leader that only the follower tells of": {[3]string{view("", refusing, "")}, refuses},
		"a full leader in memory":                       {[3]string{strings.Replace(view(`,"memory":{"quorum":3}`, refusing, ""), "spare", "voter", 1)}, refuses},
		"a full follower":                               {[3]string{view("", "", refusing)}, ok},
		"a full leader of a release":                    {[3]string{healthy, withConnections(100)}, refuses},
		"a nearly full leader":                          {[3]string{healthy, withConnections(99)}, ok},
		"a full leader and a full disk":                 {[3]string{view("", refusing, diskFull)}, threeFull},
		"a full leader and a member that is behind":     {[3]string{view("", refusing, `,"condition":"behind"`)}, `node 3 is behind$`},
	} {
		verdict, _, _ := strings.Cut(statusAmong(t, c.bodies[:]...), "\n")
		if !regexp.MustCompile(c.want).MatchString(verdict) {
			t.Errorf("%s: the verdict is %q, want %s", name, verdict, c.want)
		}
	}
}
