package checker_test

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"ticketing/jepsen/checker"
	"ticketing/jepsen/record"
	"ticketing/test/model/history"
	"ticketing/test/model/history/historytest"
)

// story is a run to be read by people, and what must be said of it. A file has
// many; "#" begins a comment. Each begins with
//
//	== its name: check, check, …
//
// where the checks are all that must not be ok, with their result if that is not
// "violated" (as "digests vacuous"); none if all must be. Then, a line each, times
// in seconds:
//
//	slack 0.1 · drift 0.05 · nodes 3 · search 0.01 · memory 10 (its --max-lease)
//	period 30 5                        the waiting period on disk, and perhaps the skew of the clocks
//	calm 10 20
//	event 1.0 2.0 kill 2,3             with an effect, unless "harmless" follows
//	silenced 2,3                       by the last event
//	stray what nobody asked for
//	fact 0.3 k read 10 0               time, key, kind, token, value
//	digest 1 1024 hash                 node, index, and perhaps a cluster behind; without any, all have the same
//	least 3 leader changes
//	tells why                          what some check must say
//
// and requests as historytest.Line reads them, those in wire 3 behind "wire3": there I
// is an answer too, and no_leader is one on both. Only the stories in serves.txt have
// enough traffic for the check "serves in calm". Behind a request, "relayed 2 1" names its
// follower and its leader.
type story struct {
	name    string
	bad     []string // "check result"
	tells   []string
	run     record.Run
	options checker.Options
}

func readStories(t *testing.T) []*story {
	t.Helper()
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no stories: %v", err)
	}
	var list []*story
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		n := 0
		for line := range strings.Lines(string(text)) {
			n++
			line, _, _ = strings.Cut(line, "#")
			if line = strings.TrimSpace(line); line == "" {
				continue
			}
			if title, ok := strings.CutPrefix(line, "== "); ok {
				list = append(list, newStory(filepath.Base(file), title))
			} else if err := list[len(list)-1].read(line); err != nil {
				t.Fatalf("%s:%d: %v", file, n, err)
			}
		}
	}
	return list
}

func newStory(file, title string) *story {
	name, bad, _ := strings.Cut(title, ":")
	s := &story{name: file + "/" + name, run: record.Run{Nodes: 3}}
	s.options = checker.Options{Slack: 100 * time.Millisecond, Search: time.Minute, Least: map[string]int{}}
	for check := range strings.SplitSeq(bad, ",") {
		if check = strings.TrimSpace(check); check != "" {
			if !strings.HasSuffix(check, record.Vacuous) && !strings.HasSuffix(check, record.Inconclusive) || check == checker.NotVacuous {
				check += " " + record.Violated
			}
			s.bad = append(s.bad, check)
		}
	}
	return s
}

func (s *story) read(line string) (err error) {
	word, rest, _ := strings.Cut(line, " ")
	f := append(strings.Fields(rest), "", "", "", "", "")
	switch word {
	case "slack":
		s.options.Slack = time.Duration(historytest.Seconds(rest, &err))
	case "search":
		s.options.Search = time.Duration(historytest.Seconds(rest, &err))
	case "drift":
		s.options.Drift, err = strconv.ParseFloat(rest, 64)
	case "nodes":
		s.run.Nodes = int(historytest.Number(rest, &err))
	case "memory":
		s.run.MaxLease = historytest.Seconds(rest, &err)
	case "period":
		s.run.WaitingPeriod, s.run.ClockSkew = historytest.Seconds(f[0], &err), historytest.Seconds(cmp.Or(f[1], "0"), &err)
	case "silenced":
		s.run.Events[len(s.run.Events)-1].Silenced = nodesIn(rest, &err)
	case "calm":
		s.event(f[0], f[1], record.CalmKind, "", &err)
	case "stray":
		s.run.UnexpectedReplies = append(s.run.UnexpectedReplies, rest)
	case "event":
		s.event(f[0], f[1], f[2], f[3], &err)
		if f[4] != "harmless" {
			s.run.Events[len(s.run.Events)-1].Effect = "seen"
		}
	case "fact":
		s.run.Facts = append(s.run.Facts, record.Fact{
			At: historytest.Seconds(f[0], &err), Key: f[1], Kind: f[2],
			Token: historytest.Number(f[3], &err), Value: int(historytest.Number(f[4], &err)),
		})
	case "digest":
		s.digest(int(historytest.Number(f[0], &err)), historytest.Number(f[1], &err), f[2], f[3])
	case "least":
		s.options.Least[strings.Join(strings.Fields(rest)[1:], " ")] = int(historytest.Number(f[0], &err))
	case "tells":
		s.tells = append(s.tells, rest)
	case "relayed":
		o := &s.run.Ops[len(s.run.Ops)-1]
		o.Node, o.RelayedTo = int(historytest.Number(f[0], &err)), int(historytest.Number(f[1], &err))
	case "wire3":
		err = s.op(rest, 3)
	default:
		err = s.op(line, 2)
	}
	return err
}

func (s *story) op(line string, wire int) error {
	op, err := historytest.Line(line)
	o := record.Op{Op: op, Wire: wire}
	if o.Outcome == "I" && o.Kind != history.Inspect {
		o.Outcome, o.Indeterminate = history.Unknown, true
	}
	if o.Outcome == "no_leader" {
		o.Outcome, o.Rejection = history.Moved, "no_leader"
	}
	s.run.Ops = append(s.run.Ops, o)
	return err
}

func (s *story) event(from, until, kind, nodes string, err *error) {
	e := record.Event{From: historytest.Seconds(from, err), Until: historytest.Seconds(until, err), Kind: kind, What: "story"}
	e.Nodes = nodesIn(nodes, err)
	s.run.Events = append(s.run.Events, e)
}

func nodesIn(list string, err *error) (nodes []int) {
	for node := range strings.SplitSeq(list, ",") {
		if node != "" {
			nodes = append(nodes, int(historytest.Number(node, err)))
		}
	}
	return nodes
}

func (s *story) digest(node int, index uint64, hash, cluster string) {
	if hash != "" {
		s.run.Digests = append(s.run.Digests, record.Digest{Node: node, Index: index, Hash: hash, Cluster: cluster})
	}
}

// judge returns the checks that are not ok, with their results and findings.
func (s *story) judge() (bad []string, findings string, err error) {
	if len(s.run.Digests) == 0 {
		for n := range s.run.Nodes {
			s.digest(n+1, 1024, "same", "")
		}
	}
	verdicts, _ := checker.Judge(&s.run, s.options)
	for _, v := range verdicts {
		if v.Result != record.OK && (v.Check != checker.Serves || strings.HasPrefix(s.name, "serves.txt")) {
			bad = append(bad, v.Check+" "+v.Result)
			findings += fmt.Sprintf("%s: %s\n", v.Check, strings.Join(v.Findings, "; "))
		}
		if (v.Result == record.OK) != (len(v.Findings) == 0) {
			err = errors.Join(err, fmt.Errorf("%s is %s and tells %q", v.Check, v.Result, v.Findings))
		}
	}
	return bad, findings, err
}

func TestStories(t *testing.T) {
	caught := map[string]bool{}
	for _, s := range readStories(t) {
		bad, findings, err := s.judge()
		if err != nil {
			t.Errorf("%s: %v", s.name, err)
		}
		slices.Sort(bad)
		slices.Sort(s.bad)
		if !slices.Equal(bad, s.bad) {
			t.Errorf("%s: not ok are %q, want %q:\n%s", s.name, bad, s.bad, findings)
		}
		for _, why := range s.tells {
			if !strings.Contains(findings, why) {
				t.Errorf("%s: want %q in\n%s", s.name, why, findings)
			}
		}
		if len(s.bad) == 1 {
			check := s.bad[0][:strings.LastIndex(s.bad[0], " ")]
			caught[check] = true
		}
	}
	verdicts, _ := checker.Judge(&record.Run{MaxLease: 1}, checker.Options{})
	onDisk, _ := checker.Judge(&record.Run{WaitingPeriod: 1}, checker.Options{})
	for _, v := range append(verdicts, onDisk...) {
		if !caught[v.Check] && v.Check != "mutual exclusion" {
			t.Errorf("no story that only the check %q catches", v.Check)
		}
	}
}
