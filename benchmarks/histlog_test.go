package benchmarks

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"ticketing/test/kit/require"
)

var someTime = time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)

// loggedRun has three seconds with one latency each.
func loggedRun(start time.Time, latency time.Duration, change func(*Setup)) LoggedRun {
	run := LoggedRun{Ending: &Ending{LongestPause: latency.Seconds()}, Setup: &Setup{
		Time:   start,
		Server: Server{Target: "redis", Addrs: []string{"a:1", "b:1"}, Version: "8", Settings: map[string]string{"appendonly": "yes"}},
		Load:   map[string]string{"rate": "100", "conns": "4", "tls": "true"},
	}}
	change(run.Setup)
	run.Seconds = secondsWith(start, 1, 1, 1)
	times := newRecorder()
	for i := range run.Seconds {
		times.add(int64(latency))
		run.Seconds[i].latency = times.take()
	}
	return run
}

func unchanged(*Setup) {}

func logText(t *testing.T, runs ...LoggedRun) string {
	var text strings.Builder
	log, err := NewLog(&text)
	require.NoError(t, err)
	for _, run := range runs {
		require.NoError(t, log.Begin(run.Setup))
		for _, second := range run.Seconds {
			require.NoError(t, log.Write(second))
		}
		require.NoError(t, log.End(run.Ending))
	}
	return text.String()
}

func readText(t *testing.T, text string) ([]LoggedRun, error) {
	file := filepath.Join(t.TempDir(), "the.hlog")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
	return ReadLog(file)
}

func TestALogKeepsItsRunsAndStaysAnHdrHistogramLog(t *testing.T) {
	first := loggedRun(someTime, time.Millisecond, func(s *Setup) { s.Label = "#[StartTime: ]\n1,1,1,x" })
	first.Seconds[1].Pairs = 0
	first.Seconds[1].Errors = 7
	text := logText(t, first, loggedRun(someTime.Add(time.Minute), time.Second, unchanged))
	runs, err := readText(t, text)
	require.NoError(t, err)
	if len(runs) != 2 || !reflect.DeepEqual(runs[0].Setup, first.Setup) || *runs[0].Ending != *first.Ending {
		t.Fatalf("got %+v", runs)
	}
	if total := Sum(runs[0].Seconds); total.Pairs != 2 || total.Errors != 7 || total.Length != 3*time.Second || !total.Start.Equal(someTime) {
		t.Errorf("got %+v", total)
	}

	// Other programs read logs in this way.
	theirs := hdrhistogram.NewHistogramLogReader(strings.NewReader(text))
	for i := range 7 {
		if h, err := theirs.NextIntervalHistogram(); err != nil || (h == nil) != (i == 6) {
			t.Errorf("interval %d: %v, error %v", i, h, err)
		}
	}
}

func TestWhatIsNoLogIsRefusedByItsName(t *testing.T) {
	good := logText(t, loggedRun(someTime, time.Millisecond, unchanged))
	beforeEnding, _, _ := strings.Cut(good, "\n#[Ending")
	beforeSeconds, _, _ := strings.Cut(good, "\n1893")
	for text, want := range map[string]string{
		"":                                 "contains no histogram",
		`{"target":"ticketd","conns":1}`:   "contains no histogram",
		"\x7fELF\x00\x01":                  "contains no histogram",
		beforeSeconds:                      "contains no histogram",
		beforeEnding[:len(beforeEnding)-9]: "damaged in line 6",
		strings.Replace(good, `"load":{`, `"load":[`, 1):   "damaged in line 3",
		strings.Replace(good, "#[Setup", "#[Other", 1):     "no recorded setup",
		string(bytes.Repeat([]byte{0}, logLineMaxBytes+1)): "too long",
	} {
		if _, err := readText(t, text); err == nil || !strings.Contains(err.Error(), "the.hlog is not a histogram log") || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: want %q, got %v", text, want, err)
		}
	}
	if runs, err := readText(t, beforeEnding+"\nlatency: p50 1 µs, p99 2 µs, p99.9 3 µs, max 4 µs\n"); err != nil || runs[0].Ending != nil {
		t.Errorf("a run that was cut short, with other text: %+v, error %v", runs, err)
	}
}

func TestMergeWarnsAboutWhatDoesNotBelongTogether(t *testing.T) {
	first := loggedRun(someTime, time.Millisecond, unchanged)
	other := func(change func(*Setup)) []LoggedRun { return []LoggedRun{loggedRun(someTime, time.Second, change)} }
	for _, test := range []struct {
		second []LoggedRun
		want   string // empty: no warning
	}{
		{other(unchanged), ""},
		{other(func(s *Setup) { s.Load["rate"] = "5" }), ""},
		{other(func(s *Setup) { s.Server.Addrs = []string{"b:1", "a:1"} }), ""},
		{other(func(s *Setup) { s.Server = Server{Target: "redis", Addrs: s.Server.Addrs, Unknown: "denied"} }), ""},
		{other(func(s *Setup) { s.Server = Server{Target: "etcd"} }), `a and b differ in target: "redis" and "etcd"`},
		{other(func(s *Setup) { s.Server.Version = "7" }), "differ in version"},
		{other(func(s *Setup) { s.Server.Addrs = []string{"c:1"} }), "differ in addresses"},
		{other(func(s *Setup) { s.Server.Settings["appendonly"] = "no" }), "differ in appendonly"},
		{other(func(s *Setup) { delete(s.Load, "tls") }), "differ in tls"},
		{other(func(s *Setup) { delete(s.Load, "rate") }), "only one has a fixed rate"},
		{[]LoggedRun{loggedRun(someTime.Add(time.Hour), time.Second, unchanged)}, "ran together for only 0.0 of 3603.0 s"},
		{[]LoggedRun{first}, "counts twice"},
		{append(other(unchanged), first), "a has 1 runs, and b has 2"},
	} {
		_, warnings := MergeLogs([]Log{{"a", []LoggedRun{first}}, {"b", test.second}})
		if len(warnings) > 1 || (len(warnings) == 0) != (test.want == "") || !strings.Contains(strings.Join(warnings, ""), test.want) {
			t.Errorf("want %q, got %q", test.want, warnings)
		}
	}
}

func TestSweepsAreMergedRateByRate(t *testing.T) {
	sweep := func(latency time.Duration) []LoggedRun {
		faster := func(s *Setup) { s.Load["rate"] = "250" }
		return []LoggedRun{loggedRun(someTime, latency, unchanged), loggedRun(someTime.Add(time.Minute), latency, faster)}
	}
	merged, warnings := MergeLogs([]Log{{"a", sweep(time.Millisecond)}, {"b", sweep(time.Second)}})
	if len(merged) != 2 || warnings != nil {
		t.Fatalf("got %+v, warnings %q", merged, warnings)
	}
	for i, rate := range []float64{200, 500} {
		if run := merged[i]; run.Setup.Rate() != rate || run.Setup.Load["conns"] != "8" || run.Total.Pairs != 6 || run.Ending.LongestPause != 1 {
			t.Errorf("got %+v, %+v", run, run.Setup)
		}
	}
}
