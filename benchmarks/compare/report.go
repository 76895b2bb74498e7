package main

import (
	"bytes"
	_ "embed"
	"fmt"
	"maps"
	"math"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"text/template"
)

//go:embed report.tmpl
var templateText string

var templates = template.Must(template.New("report").Funcs(template.FuncMap{"thousands": thousands, "rough": rough, "millis": millis, "typical": results.typical}).Parse(templateText))

// report is the latest of each figure, arranged for the tables.
type report struct {
	all          results
	Short        bool
	Machines     []string
	Versions     []string
	Throughput   []section
	Holders      []results
	Applications []applicationRow
	Fleets       []fleetLine
	Errors       uint64
	Sources      []source

	Answers                    []answer
	CostOfTLS                  *costOfTLS
	Equal, FastDisks           []equalRow
	InEachLanguage, WithPauses []rivalRow

	Failover, Loops, Sizing, Handshakes results
	Expiry, MillionKeys                 []reading
}

type section struct {
	Title    string
	Pairings []*pairing
}

func newReport(all results) *report {
	r := &report{all: all, Loops: all.ofPart("loops"), Sizing: all.ofPart("sizing")}
	r.Answers = all.answers()
	r.CostOfTLS = all.costOfTLS()
	r.Equal = all.equalRows(besideHeadline)
	r.FastDisks = all.equalRows(onFastDisks)
	r.InEachLanguage = all.rivalRows(inEachLanguage)
	r.WithPauses = all.rivalRows(withPauses)
	r.Sources = all.sources()
	r.Fleets, r.Handshakes, r.Holders = all.fleetLines(), all.ofPart("handshakes"), all.holderRuns()
	for _, p := range []struct{ name, title string }{
		{"disk", "Standalone, on disk"}, {"memory", "Standalone, in memory"}, {"tls", "The same with TLS"}, {"three", "Three members"},
	} {
		r.Throughput = append(r.Throughput, all.sections(p.title, p.name)...)
	}
	for _, record := range all {
		r.Errors += record.Errors
		r.Short = r.Short || record.Short
		r.addMachine(record.machine)
	}
	r.Applications = all.applicationRows()
	r.Failover = all.ofPart("failover")
	r.Expiry, r.MillionKeys = all.readings(expiryRows), all.readings(millionKeyRows)
	return r
}

// source says which code a comparison has measured.
type source struct{ Day, Release, Commit, CPU, Parts string }

func (all results) sources() (sources []source) {
	for _, records := range all.comparisons() {
		var parts []string
		for _, ofPart := range groupBy(records, func(r record) string { return r.Part }) {
			parts = append(parts, "`"+ofPart[0].Part+"`")
		}
		day, _, _ := strings.Cut(records[0].Time, "T")
		sources = append(sources, source{day, records[0].Release, records[0].Commit, records[0].CPU, strings.Join(parts, ", ")})
	}
	return sources
}

// CodeOf is a sentence that names the releases of the latest figures of some parts. A pattern may have a "*".
func (r *report) CodeOf(patterns ...string) (string, error) {
	releaseOfPart := map[string]string{}
	for _, pattern := range patterns {
		for _, record := range r.all {
			matches, err := path.Match(pattern, record.Part)
			if err != nil {
				return "", err
			}
			if matches {
				releaseOfPart[record.Part] = record.Release
			}
		}
	}
	releases := slices.Compact(slices.Sorted(maps.Values(releaseOfPart)))
	return "*Measured with the code for " + strings.Join(releases, " and ") + ".*", nil
}

// addMachine notes the hardware and the versions of a comparison, unless they are known.
func (r *report) addMachine(m machine) {
	if text := fmt.Sprintf("%d × %s, %s", m.CPUs, m.CPU, m.Kernel); !slices.Contains(r.Machines, text) {
		r.Machines = append(r.Machines, text)
	}
	for _, v := range []struct{ program, version string }{{"Go", strings.TrimPrefix(m.Go, "go")}, {"Redis", m.Redis}, {"etcd", m.Etcd}, {"ZooKeeper", m.ZooKeeper}} {
		for version := range strings.SplitSeq(v.version, ", ") { // several versions of Redis can take part
			if text := v.program + " " + version; version != "" && !slices.Contains(r.Versions, text) {
				r.Versions = append(r.Versions, text)
			}
		}
	}
}

// SyncTimes is the range of the times to append 4 KiB and sync them.
func (r *report) SyncTimes() string {
	low, high := math.Inf(1), 0.0
	for _, record := range r.all {
		low, high = min(low, record.FsyncUS), max(high, record.FsyncUS)
	}
	if low == high {
		return fmt.Sprintf("%.0f µs", low)
	}
	return fmt.Sprintf("%.0f to %.0f µs", low, high)
}

// sections has one section with the pairings of a part, or none if the part was never measured.
func (all results) sections(title, part string) []section {
	var pairings []*pairing
	for _, l := range shapes {
		for _, peer := range []string{"redis", "etcd", "plain"} {
			if p := all.against(key{part, l.name, peer}); p != nil {
				pairings = append(pairings, p)
			}
		}
	}
	if pairings == nil {
		return nil
	}
	return []section{{title, pairings}}
}

func writeReport(all results, file string) error {
	var text bytes.Buffer
	if err := templates.Execute(&text, newReport(all)); err != nil {
		return err
	}
	return os.WriteFile(file, text.Bytes(), 0o644)
}

const (
	summaryBegin = "<!-- Generated from benchmarks/results by `benchmarks/run draw`. -->\n"
	summaryEnd   = "<!-- End of generated text. -->\n"
)

// updateSummary writes the headline figures into a page.
func updateSummary(all results, file string) error { return updatePage(all, file, "summary") }

// methodPage describes how the headline is measured. Its path is relative to the home of the results.
const methodPage = "clients/README.md"

// updateMethod writes what TLS costs Redis into a page.
func updateMethod(all results, file string) error { return updatePage(all, file, "method") }

func updatePage(all results, file, templateName string) error {
	var text strings.Builder
	if err := templates.ExecuteTemplate(&text, templateName, newReport(all)); err != nil {
		return err
	}
	return replaceGenerated(file, summaryBegin, text.String())
}

// replaceGenerated replaces what a file has between the lines begin and summaryEnd.
func replaceGenerated(file, begin, text string) error {
	page, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	head, rest, _ := strings.Cut(string(page), begin)
	_, tail, found := strings.Cut(rest, summaryEnd)
	if !found {
		return fmt.Errorf("%s lacks the lines %q and %q", file, begin, summaryEnd)
	}
	return os.WriteFile(file, []byte(head+begin+text+summaryEnd+tail), 0o644)
}

// figures formats a trial's result without its lists.
func figures(fields map[string]any) string {
	var out []string
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		switch v := fields[name].(type) {
		case float64:
			text := strconv.FormatFloat(v, 'g', 4, 64)
			if v == math.Trunc(v) || v >= 10_000 {
				text = thousands(v)
			}
			out = append(out, name+" "+text)
		case map[string]any:
			out = append(out, fmt.Sprintf("%s (%s)", name, figures(v)))
		}
	}
	return strings.Join(out, ", ")
}

// rough formats a ratio. The figures vary too much for a third digit to mean anything.
func rough(ratio float64) string {
	if ratio < 0.995 {
		return fmt.Sprintf("%.2f", ratio)
	}
	if ratio < 9.95 {
		return fmt.Sprintf("%.1f", ratio)
	}
	return fmt.Sprintf("%.0f", ratio)
}

// millis formats microseconds as milliseconds.
func millis(micros float64) string { return rough(micros / 1000) }

// thousands rounds a number and groups its digits. Below 10 it keeps one decimal.
func thousands(v float64) string {
	if v < 10 && v != math.Trunc(v) {
		return strconv.FormatFloat(v, 'f', 1, 64)
	}
	digits := strconv.FormatFloat(v, 'f', 0, 64)
	for at := len(digits) - 3; at > 0; at -= 3 {
		digits = digits[:at] + "," + digits[at:]
	}
	return digits
}
