package lint

import (
	"regexp"
	"testing"
)

// The trials in deploy/trials show what these settings do, but most need root or a cluster.
func TestNoDeploymentEndsServiceByItself(t *testing.T) {
	files := mustProject(t).files
	for _, rule := range []struct{ file, setting, otherwise string }{
		{"deploy/systemd/ticketd.service", `StartLimitIntervalSec=0`, "systemd gives up on a failure that may pass"},
		{"deploy/compose.yaml", `restart: unless-stopped`, "Docker gives up on a failure that may pass"},
		{"deploy/kubernetes/ticketd.yaml", `updateStrategy: \{type: OnDelete\}`, "an update stops a member while another is down"},
		{"deploy/kubernetes/ticketd.yaml", `maxUnavailable: 1`, "an eviction stops a member while another is down"},
	} {
		if !regexp.MustCompile(`(?m)^ *` + rule.setting + `$`).Match(files[rule.file]) {
			t.Errorf("%s lacks %s, so %s", rule.file, rule.setting, rule.otherwise)
		}
	}
}

func TestContainersWaitBeforeANewClusterGrants(t *testing.T) {
	files := mustProject(t).files
	waits := regexp.MustCompile(`(?m)^ *TICKETD_GRANT_AFTER: (\$\{GRANT_AFTER:-)?[1-9]`)
	for _, file := range []string{"deploy/compose.yaml", "deploy/compose.tls.yaml", "deploy/kubernetes/ticketd.yaml"} {
		if !waits.Match(files[file]) {
			t.Errorf("%s sets no TICKETD_GRANT_AFTER, so the loss of all volumes gives two holders", file)
		}
	}
}
