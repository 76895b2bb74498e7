package lint

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// A flag that one of our programs gets: an item of a list, or in quotes,
	// or after the program's name.
	deployedFlag = regexp.MustCompile(`(?:- |"|[\[,] ?|ticketd serve |ticketd init )--([a-z][a-z0-9-]*)`)
	runbook      = regexp.MustCompile(`runbook: (\S+)`)
	alertName    = regexp.MustCompile(`- alert: (\S+)`)
)

// checkDeployedFlags: what containers and services are started with is
// something that the programs know.
func checkDeployedFlags(t *tree) []string {
	help, err := programHelp()
	if err != nil {
		return []string{err.Error()}
	}
	return deployedNamesMissingIn(t, help)
}

func deployedNamesMissingIn(t *tree, help string) []string {
	var known []string
	for _, m := range flagInHelp.FindAllStringSubmatch(help, -1) {
		known = append(known, m[1])
	}
	envs := envName.FindAllString(help, -1)
	var findings []string
	for _, name := range t.names() {
		if !strings.HasPrefix(name, "deploy/") || path.Ext(name) == ".md" {
			continue // documents have a rule of their own
		}
		for i, line := range strings.Split(string(t.files[name]), "\n") {
			for _, m := range deployedFlag.FindAllStringSubmatch(line, -1) {
				if !slices.Contains(known, m[1]) {
					findings = append(findings, at(name, i+1, "no program has a flag --%s", m[1]))
				}
			}
			for _, env := range envName.FindAllString(line, -1) {
				if !slices.Contains(envs, env) {
					findings = append(findings, at(name, i+1, "no program reads %s", env))
				}
			}
		}
	}
	return findings
}

// checkRunbooks: each alert links to a heading that exists.
func checkRunbooks(t *tree) []string {
	const file = "deploy/monitoring/alerts.yaml"
	text := string(t.files[file])
	var findings []string
	for i, alert := range strings.Split(text, "- alert: ")[1:] {
		name, _, _ := strings.Cut(alert, "\n")
		m := runbook.FindStringSubmatch(alert)
		if m == nil {
			findings = append(findings, at(file, i+1, "alert %s has no runbook", name))
			continue
		}
		document, anchor, _ := strings.Cut(m[1], "#")
		if !slices.Contains(slugs(string(t.files[document])), anchor) {
			findings = append(findings, at(file, i+1, "alert %s: no heading for %s", name, m[1]))
		}
	}
	return findings
}

func TestDeployedFlagRule(t *testing.T) {
	help := "  --max-keys=1000000   keys ($TICKETD_MAX_KEYS)\n  --ready\n"
	for text, want := range map[string]int{
		"  - --max-keys=7\n  TICKETD_MAX_KEYS: 7":   0,
		"  - --max-locks=7":                         1,
		`CMD ["ticket", "status", "--ready"]`:       0,
		`CMD ["ticket", "status", "--redy"]`:        1,
		"args: [serve, --max-lock=N]":               1,
		"ExecStart=/usr/bin/ticketd serve --max=7":  1,
		"HEALTHCHECK --interval=5s\nTICKETD_LOCKS=": 1,
	} {
		if got := deployedNamesMissingIn(fakeTree(map[string]string{"deploy/a": text}), help); len(got) != want {
			t.Errorf("of %q want %d findings, got %q", text, want, got)
		}
	}
}

func TestRunbookRule(t *testing.T) {
	for alerts, want := range map[string]int{
		"- alert: A\n  runbook: docs/O.md#the-end\n": 0,
		"- alert: A\n  runbook: docs/O.md#the-and\n": 1,
		"- alert: A\n": 1,
		"- alert: A\n- alert: B\n  runbook: docs/O.md#the-end\n": 1,
	} {
		fake := fakeTree(map[string]string{"deploy/monitoring/alerts.yaml": alerts, "docs/O.md": "# The end\n"})
		if got := checkRunbooks(fake); len(got) != want {
			t.Errorf("of %q want %d findings, got %q", alerts, want, got)
		}
	}
	if p := mustProject(t); len(alertName.FindAll(p.files["deploy/monitoring/alerts.yaml"], -1)) < 5 {
		t.Error("the project's alerts are not seen")
	}
}

// The file tells those whose locks last long that only this group needs other thresholds.
func TestTheLastGroupHasExactlyTheAlertsThatAssumeShortHolds(t *testing.T) {
	kept, dropped, _ := strings.Cut(string(mustProject(t).files["deploy/monitoring/alerts.yaml"]), "- name: ticketd-locks\n")
	metrics := []string{"ticketd_oldest_lock_age_seconds", "ticketd_lock_hold_seconds", "ticketd_lock_wait_seconds"}
	for _, metric := range metrics {
		if strings.Contains(kept, metric) || !strings.Contains(dropped, metric) {
			t.Errorf("the group ticketd-locks, and no other, must watch %s", metric)
		}
	}
	if n := strings.Count(dropped, "- alert: "); n != len(metrics) {
		t.Errorf("%d alerts would be dropped, want %d", n, len(metrics))
	}
}
