package report

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"ticketing/benchmarks"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

const hostile = `</title></style></text><script>window.hacked=1</script><img src=x onerror="window.hacked=1">"'&amp; {{.}} ` + "\u202e"

// madeUpLog writes the text of a log, since only a real run can make an Interval with latencies.
type madeUpLog struct {
	strings.Builder
	now int64
}

func (l *madeUpLog) comment(name string, value any) {
	text, _ := json.Marshal(value)
	fmt.Fprintf(l, "#[%s: %s]\n", name, text)
}

// run has a pause of one second at pauseAt, in which three pairs fail, if it lasts that long.
func (l *madeUpLog) run(setup benchmarks.Setup, ending *benchmarks.Ending, seconds, pauseAt, pairs int, typical time.Duration) {
	const start = 1_900_000_000
	random := rand.New(rand.NewPCG(1, 2)) // only the look of the page depends on it
	var histograms []string
	for range min(seconds, 23) {
		h := hdrhistogram.NewPacked(1, int64(2*time.Minute), 3)
		for range pairs {
			_ = h.RecordValue(int64(float64(typical) * math.Exp(random.NormFloat64()/2)))
		}
		text, _ := h.Encode()
		histograms = append(histograms, string(text))
	}
	empty, _ := hdrhistogram.NewPacked(1, int64(2*time.Minute), 3).Encode()
	l.comment("Setup", setup)
	for second := range seconds {
		histogram := histograms[random.IntN(len(histograms))]
		if second == pauseAt {
			l.comment("Counts", map[string]int{"errors": 3})
			histogram = string(empty)
		}
		fmt.Fprintf(l, "%d.000,1.000,0.0,%s\n", start+l.now, histogram)
		l.now++
	}
	if ending != nil {
		l.comment("Ending", ending)
	}
	l.now += 2
}

func (l *madeUpLog) save(t *testing.T, name string) string {
	file := filepath.Join(t.TempDir(), name)
	require.NoError(t, os.WriteFile(file, []byte(l.String()), 0o644))
	return file
}

const noPause = -1

func setupOf(label, target string, rate int) benchmarks.Setup {
	s := benchmarks.Setup{
		Label: label, Generator: benchmarks.Generator{Version: "9.0.0", Host: "d.example", CPUs: 8},
		Server: benchmarks.Server{Target: target, Version: "1.2", Addrs: []string{"a.example:1"}, Settings: map[string]string{target + "-setting": "on"}},
		Load:   map[string]string{"conns": "64", "tls": "true"},
	}
	if rate > 0 {
		s.Load["rate"] = fmt.Sprint(rate)
	}
	return s
}

// sweep is the log of a system that reaches at most limit pairs a second.
func sweep(t *testing.T, label, target string, limit int, typical time.Duration) string {
	var log madeUpLog
	for _, rate := range []int{250, 1000, 4000, 0} {
		reached := limit
		if rate > 0 {
			reached = min(rate, limit)
		}
		log.run(setupOf(label, target, rate), &benchmarks.Ending{RateMissed: rate > limit}, 10, noPause, reached, typical+typical*time.Duration(3*reached/limit))
	}
	return log.save(t, target+".hlog")
}

func threeSweeps(t *testing.T) []string {
	return []string{sweep(t, "ours", "ticketd", 6000, time.Millisecond), sweep(t, "", "redis", 5000, 700*time.Microsecond), sweep(t, "", "etcd", 1500, 5*time.Millisecond)}
}

func tenHours(t *testing.T, pairs int) string {
	var log madeUpLog
	log.run(setupOf("a night", "ticketd", pairs), &benchmarks.Ending{LongestPause: 1.25, Disruption: "it hung up"}, 36_000, 20_000, pairs, time.Millisecond)
	return log.save(t, "night.hlog")
}

// hostileLog has markup wherever a user or a server can put text.
func hostileLog(t *testing.T) string {
	var log madeUpLog
	log.run(benchmarks.Setup{
		Label: hostile, Generator: benchmarks.Generator{Version: hostile, Host: hostile},
		Server: benchmarks.Server{Target: hostile, Version: hostile, Addrs: []string{hostile}, Unknown: hostile, Settings: map[string]string{hostile: hostile}},
		Load:   map[string]string{"rate": "NaN", hostile: hostile},
	}, &benchmarks.Ending{Disruption: hostile}, 5, 2, 10, time.Millisecond)
	log.run(setupOf(strings.Repeat("long", 100), "redis", 10), nil, 1, 0, 10, time.Millisecond)
	return log.save(t, "<img src=x>.hlog")
}

func draw(t *testing.T, title string, files ...string) string {
	t.Helper()
	logs, err := benchmarks.ReadLogs(files)
	require.NoError(t, err)
	var page strings.Builder
	require.NoError(t, Write(&page, title, logs))
	if strings.Contains(page.String(), "NaN") || strings.Contains(page.String(), "Inf") {
		t.Errorf("the page has a number that is none:\n%s", page.String())
	}
	return page.String()
}

func wantCounts(t *testing.T, page string, counts map[string]int) {
	t.Helper()
	for text, want := range counts {
		if got := strings.Count(page, text); got != want {
			t.Errorf("%q is on the page %d times, want %d", text, got, want)
		}
	}
}

func TestEachSystemHasItsPointsTimelineAndSettings(t *testing.T) {
	wantCounts(t, draw(t, "Three", threeSweeps(t)...), map[string]int{
		"system0 kept": 2 * 3, "system2 kept": 2 * 2, "system2 missed": 2, ` closed"`: 2 * 3, `class="timeline"`: 3,
		"<td>4,000</td><td>1,500</td>": 1, "<td>rate missed</td>": 1, "etcd 1.2, rate 250: 250 pairs per second": 2,
		"<th>redis-setting</th><td></td><td>on</td><td></td>": 1, `class="notice"`: 0,
	})
}

func TestRunsOfOneSystemInSeveralLogsMakeOneCurve(t *testing.T) {
	single := func(name string, rate int, change func(*benchmarks.Setup)) string {
		var log madeUpLog
		setup := setupOf("", "redis", rate)
		change(&setup)
		log.run(setup, &benchmarks.Ending{}, 2, noPause, rate, time.Millisecond)
		return log.save(t, name)
	}
	page := draw(t, "", single("slow", 10, func(*benchmarks.Setup) {}), single("fast", 20, func(s *benchmarks.Setup) { s.Load["for"] = "1m0s" }),
		single("plain", 20, func(s *benchmarks.Setup) { delete(s.Load, "tls") }))
	wantCounts(t, page, map[string]int{"system0 kept": 2 * 2, "system1 kept": 2, "plain), rate 20": 2, "It differs in <bdi>--tls</bdi>:": 1})
}

func TestTextFromALogIsNoMarkup(t *testing.T) {
	wantCounts(t, draw(t, hostile, hostileLog(t)), map[string]int{"<script": 0, "<img": 0, "</style>": 1, "<td>cut short</td>": 1})
}

func TestThePageOfTenHoursIsSmallAndShowsItsOneBadSecond(t *testing.T) {
	need.Slow(t)
	page := draw(t, "", tenHours(t, 10))
	wantCounts(t, page, map[string]int{"3 pairs failed at": 1, "Each point stands for 75 seconds": 1, ">hours</text>": 2, fmt.Sprintf(" %d.0L", plotBottom): 1})
	if len(page) > 100_000 {
		t.Errorf("the page has %d bytes", len(page))
	}
}

func TestAnAxisHasRoundTicksAroundItsValues(t *testing.T) {
	for _, test := range []struct {
		got  axis
		want []float64
	}{
		{logAxis([]float64{0, 3, 40, math.NaN()}), []float64{2, 5, 10, 20, 50}},
		{logAxis([]float64{100}), []float64{50, 100, 200}},
		{logAxis([]float64{3, 90_000}), []float64{1, 10, 100, 1000, 10_000, 100_000}},
		{logAxis(nil), []float64{1, 10}},
		{linearAxis(45), []float64{0, 10, 20, 30, 40, 50}},
	} {
		if !slices.Equal(test.got.ticks, test.want) {
			t.Errorf("got %v, want %v", test.got.ticks, test.want)
		}
	}
}
