package main

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"ticketing/benchmarks"
	"ticketing/test/kit/require"
)

func TestASweepBecomesAPage(t *testing.T) {
	t.Chdir(t.TempDir())
	sweep := strings.Fields("sweep --target=echo --conns=2 --for=100ms --rates=100,200,max --histogram-log=log --label=<mine> --addr=" + echoServer(t))
	code, stdout, stderr := bench(sweep...)
	if lines := strings.Split(strings.TrimSpace(stdout), "\n"); code != 0 || len(lines) != 5 || strings.Fields(lines[4])[0] != "max" {
		t.Errorf("ended with %d: %s%s", code, stdout, stderr)
	}

	_, stdout, _ = bench(append(sweep, "--json")...)
	results := json.NewDecoder(strings.NewReader(stdout))
	for _, rate := range []float64{100, 200, 0} {
		var r benchmarks.Result
		require.NoError(t, results.Decode(&r))
		if r.Rate != rate || r.Setup.Rate() != rate || r.Setup.Label != "<mine>" || r.Setup.Generator.Version == "" || r.Setup.Time.IsZero() {
			t.Errorf("got %#v with %#v", r, r.Setup)
		}
	}

	code, _, stderr = bench("report", "log")
	if page, _ := os.ReadFile("report.html"); code != 0 || !strings.Contains(string(page), "&lt;mine&gt;, rate 200") {
		t.Errorf("ended with %d: %s%s", code, stderr, page)
	}
	for args, want := range map[string]struct {
		code int
		text string
	}{
		"merge log log":                   {0, "warning: log and log are the same run"},
		"compare log log":                 {exitFailure, "has 3 runs"},
		"report log --out=./log":          {exitUsage, "must not be one of the logs"},
		"report report.html --out=second": {exitFailure, "report.html is not a histogram log"},
		"report log missing --out=second": {exitFailure, "missing"},
		"report . --out=second":           {exitFailure, "is a directory"},
	} {
		if code, _, stderr := bench(strings.Fields(args)...); code != want.code || !strings.Contains(stderr, want.text) {
			t.Errorf("%q ended with %d: %s", args, code, stderr)
		}
	}
	if _, err := os.Stat("second"); err == nil {
		t.Error("a report that has failed has left a page")
	}
}
