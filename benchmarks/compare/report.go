package main

import (
	"bytes"
	_ "embed"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"text/template"
)

//go:embed report.tmpl
var templateText string

var templates = template.Must(template.New("report").Funcs(template.FuncMap{"thousands": thousands, "rough": rough}).Parse(templateText))

// report is the latest of each figure, arranged for the tables and charts.
type report struct {
	all          results
	Short        bool
	Machines     []string
	Versions     []string
	Throughput   []section
	Summary      []section // the rows of the README's table; a pairing is nil if it was not measured
	Applications []applicationRow
	Fleets       []fleetLine
	Errors       uint64

	Timeouts, Paced, Open, Memory, Failover, Loops, Sizing, Handshakes, Holders results
	Expiry, MillionKeys, CatchUp, Sequencer                                     []reading
}

type section struct {
	Title    string
	Pairings []*pairing
}

func newReport(all results) *report {
	r := &report{all: all, Loops: all.ofPart("loops"), Sizing: all.ofPart("sizing")}
	r.Fleets, r.Handshakes, r.Holders = all.fleetLines(), all.ofPart("handshakes"), all.ofPart("holders")
	for _, p := range []struct{ name, title string }{{"memory", inMemory}, {"tls", overTLS}, {"disk", onDisk}, {"three", threeNodes}, {"hot", "one hot key, in memory"}} {
		r.addThroughput(p.title, p.name, 0)
		r.Open = append(r.Open, all.ofEachServer(p.name, 0, half.name, most.name)...)
	}
	heldCounts := map[int]bool{}
	for _, record := range all {
		heldCounts[record.Held] = true
		r.Errors += record.Errors
		r.Short = r.Short || record.Short
		r.addMachine(record.machine)
	}
	for _, held := range slices.Sorted(maps.Keys(heldCounts)) {
		r.addThroughput(thousands(float64(held))+" other keys held, in memory", "held", held)
		r.Memory = append(r.Memory, all.ofEachServer("held", held, heldMemory)...)
	}
	r.Memory = append(r.Memory, all.ofEachServer("idle", 0, idleMemory)...)
	r.Timeouts = all.ofEachServer("timeouts", fewKeys, tried.name, waited.name)
	r.Applications, r.Paced = all.applicationRows(), all.ofPart("latency")
	r.Failover = all.ofEachServer("failover", 0, "failover")
	r.Expiry, r.MillionKeys = all.readings(expiryRows), all.readings(millionKeyRows)
	r.CatchUp, r.Sequencer = all.readings(catchUpRows), all.readings(sequencerRows)
	r.addSummary("Redis, in memory", "memory", "redis")
	r.addSummary("Redis, synced to disk", "disk", "redis")
	r.addSummary("etcd, one node", "disk", "etcd")
	r.addSummary("etcd, three nodes", "three", "etcd")
	return r
}

// addMachine notes the hardware and the versions of a comparison, unless they are known.
func (r *report) addMachine(m machine) {
	if text := fmt.Sprintf("%d × %s, %s", m.CPUs, m.CPU, m.Kernel); !slices.Contains(r.Machines, text) {
		r.Machines = append(r.Machines, text)
	}
	for _, v := range []struct{ program, version string }{{"Go", strings.TrimPrefix(m.Go, "go")}, {"Redis", m.Redis}, {"etcd", m.Etcd}} {
		if text := v.program + " " + v.version; v.version != "" && !slices.Contains(r.Versions, text) {
			r.Versions = append(r.Versions, text)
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

func (r *report) addSummary(title, part, peer string) {
	row := section{Title: title}
	for _, l := range []load{serial, parallel, pipelined} {
		row.Pairings = append(row.Pairings, r.all.against(key{part, l.name, peer, 0}))
	}
	r.Summary = append(r.Summary, row)
}

// Rate is ticketd's pairs per second with 64 connections in a part, or "".
func (r *report) Rate(part string) string {
	if found := r.all.latest(key{part, parallel.name, "ticketd", 0}); found != nil {
		return thousands(found[0].PairsPerSec)
	}
	return ""
}

func (r *report) addThroughput(title, part string, held int) {
	var pairings []*pairing
	for _, l := range append(slices.Clone(allLoads), hotFew, hotMany) {
		for _, peer := range serverOrder[1:] {
			if p := r.all.against(key{part, l.name, peer, held}); p != nil {
				pairings = append(pairings, p)
			}
		}
	}
	if pairings != nil {
		r.Throughput = append(r.Throughput, section{title, pairings})
	}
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

// updateSummary replaces the text between the two markers in a file.
func updateSummary(all results, file string) error {
	page, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	head, rest, _ := strings.Cut(string(page), summaryBegin)
	_, tail, found := strings.Cut(rest, summaryEnd)
	if !found {
		return fmt.Errorf("%s lacks the lines %q and %q", file, summaryBegin, summaryEnd)
	}
	var summary strings.Builder
	if err := templates.ExecuteTemplate(&summary, "summary", newReport(all)); err != nil {
		return err
	}
	return os.WriteFile(file, []byte(head+summaryBegin+summary.String()+summaryEnd+tail), 0o644)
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
	if ratio < 9.95 {
		return fmt.Sprintf("%.1f", ratio)
	}
	return fmt.Sprintf("%.0f", ratio)
}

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
