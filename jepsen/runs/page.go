package runs

import (
	"bytes"
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"text/template"

	"ticketing/jepsen"
	"ticketing/jepsen/checker"
	"ticketing/jepsen/workload"
)

//go:embed page.tmpl
var pageText string

var pageTemplate = template.Must(template.New("").Funcs(template.FuncMap{
	"hours": func(seconds int64) string { return fmt.Sprintf("%.2f", float64(seconds)/3600) },
	"list":  func(names []string) string { return strings.Join(names, ", ") },
}).Parse(pageText))

// setups are the values of record.Run.Setup.
var setups = []string{"proxy", "netns", "disks", "peer-tls", "old-program", "attach", "bank", "memory"}

// row is how much of one fault, workload or setup was run, with three and five nodes.
type row struct {
	Name        string
	Three, Five int64
}

type table struct {
	Title   string
	Rows    []row
	Missing []string
}

// Page returns a Markdown page about the summaries that Add has written under docs.
func Page(docs string) ([]byte, error) {
	list, err := load(docs)
	if err != nil {
		return nil, err
	}
	var page bytes.Buffer
	err = pageTemplate.Execute(&page, map[string]any{
		"Runs":   list,
		"Faults": tabulate("Fault", jepsen.Kinds, list, func(s summary, kind string) int64 { return int64(s.Counts[checker.FaultCount+kind]) }),
		"Hours":  []table{tabulate("Workload", workload.Names, list, secondsWith), tabulate("Setup", setups, list, secondsWith)},
	})
	return page.Bytes(), err
}

func secondsWith(s summary, name string) int64 {
	if slices.Contains(s.Workloads, name) || slices.Contains(s.Setup, name) {
		return s.Seconds
	}
	return 0
}

func tabulate[Name ~string](title string, names []Name, list []summary, amount func(summary, string) int64) table {
	t := table{Title: title}
	for _, name := range names {
		sums := map[int]int64{}
		for _, s := range list {
			sums[s.Nodes] += amount(s, string(name))
		}
		r := row{"`" + string(name) + "`", sums[3], sums[5]}
		t.Rows = append(t.Rows, r)
		switch {
		case r.Three+r.Five == 0:
			t.Missing = append(t.Missing, r.Name)
		case r.Three == 0:
			t.Missing = append(t.Missing, r.Name+" with three nodes")
		case r.Five == 0:
			t.Missing = append(t.Missing, r.Name+" with five nodes")
		}
	}
	return t
}
