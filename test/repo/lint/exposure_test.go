package lint

import (
	"regexp"
	"strings"
	"testing"
)

// An installation of an earlier release takes these files when it upgrades, and has no TLS.
func TestAnUpgradeExposesNothing(t *testing.T) {
	files := mustProject(t).files
	for _, rule := range []struct{ file, lines, must, otherwise string }{
		{"deploy/compose.yaml", `ALLOW_PLAIN_HTTP|allow-plain-http`, `: "false"$`, "secrets may cross the network in clear"},
		{"deploy/kubernetes/ticketd.yaml", `ALLOW_PLAIN_HTTP|allow-plain-http`, `: "false"$`, "secrets may cross the network in clear"},
		{"deploy/compose.yaml", `:52\d\d:52\d\d`, `- \$\{PUBLISH_ON:-127\.0\.0\.1\}:`, "other machines reach a port without TLS"},
	} {
		lines := regexp.MustCompile(`(?m)^[^#\n]*(`+rule.lines+`).*$`).FindAll(files[rule.file], -1)
		if len(lines) == 0 {
			t.Errorf("%s has no line with %s", rule.file, rule.lines)
		}
		for _, line := range lines {
			if !regexp.MustCompile(rule.must).Match(line) {
				t.Errorf("%s has %q, so %s", rule.file, line, rule.otherwise)
			}
		}
	}
}

// Every user of a machine can see the arguments of a command.
func TestTheManualPutsNoSecretIntoAnArgument(t *testing.T) {
	inArgument := regexp.MustCompile(`(-H|--header|--oauth2-bearer) +["']?(Authorization: Bearer )?\$.*(?i:secret|token)|Bearer \$\(`)
	for name, text := range mustProject(t).files {
		if found := inArgument.Find(text); found != nil && (strings.HasSuffix(name, ".md") || strings.HasPrefix(name, "docs/")) {
			t.Errorf("%s has %q: pipe the header to curl -H @- instead", name, found)
		}
	}
}
