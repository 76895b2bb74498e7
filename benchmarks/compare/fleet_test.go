package main

import (
	"os"
	"slices"
	"strings"
	"testing"

	"ticketing/test/kit/need"
)

func TestTheRunsOfFleetsTakeTurns(t *testing.T) {
	need.Slow(t)
	var c comparison
	t.Setenv("FLEET_RUNS", "2")
	parts, err := c.choose([]string{"fleet-haproxy", "fleet-java"})
	var names []string
	for _, p := range parts {
		names = append(names, p.name)
	}
	if err != nil || !slices.Equal(names, slices.Repeat([]string{"fleet-haproxy", "fleet-java"}, 2)) {
		t.Errorf("got %q, error %v", names, err)
	}
	if got := strings.Join(needs(parts), " "); got != "go haproxy java ticketd" {
		t.Errorf("they need %s", got)
	}
	for _, runs := range []string{"0", "five"} {
		t.Setenv("FLEET_RUNS", runs)
		if _, err := c.choose([]string{"fleet"}); err == nil {
			t.Errorf("FLEET_RUNS=%s is accepted", runs)
		}
	}
}

func TestAFleetsLineSumsUpItsRuns(t *testing.T) {
	run := func(lost float64, restart map[string]any) record {
		return record{Part: "fleet-go", Trial: map[string]any{"clients": 3000.0, "lost": lost, "restart": restart}}
	}
	got := results{
		run(0, map[string]any{"renewed_ms": 1000.0, "dials": 4000.0, "handshakes": 7.0}), run(12, map[string]any{"dials": 9000.0}),
		run(0, map[string]any{"renewed_ms": 1000.0, "dials": 5000.0}),
	}.fleetLines()
	want := fleetLine{Title: "Go", Runs: 3, Unhurt: 2, Clients: "3,000", Lost: "0 (12)", Restart: "1,000", Dials: "5,000 (9,000)",
		RestartHandshakes: "7"}
	if !slices.Equal(got, []fleetLine{want}) {
		t.Errorf("got %+v", got)
	}
}

func TestTheDocumentedHAProxyIsMovedToThisMachine(t *testing.T) {
	page, err := os.ReadFile("../../" + haproxyPage)
	if err != nil {
		t.Fatal(err)
	}
	addrs := []string{"127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"}
	if config, err := haproxyConfig(string(page), "ca.pem", addrs, addrs, addrs); err != nil || strings.Contains(config, ".example") {
		t.Errorf("error %v, configuration\n%s", err, config)
	}
	if _, err := haproxyConfig(strings.ReplaceAll(string(page), "bind :5225", "bind *:5225"), "ca.pem", addrs, addrs, addrs); err == nil {
		t.Error("a port on all interfaces is left in the configuration")
	}
}
