// Package runs keeps small summaries of recorded runs, and makes a page from them that shows what
// they have covered. It is not part of the Go API.
package runs

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"ticketing/jepsen/bank"
	"ticketing/jepsen/record"
)

// summary is what is kept of a run. It has no paths or addresses.
type summary struct {
	Started   time.Time      `json:"started"`
	Commit    string         `json:"commit"`
	Machine   string         `json:"machine"`
	Seed      uint64         `json:"seed"`
	Seconds   int64          `json:"seconds"`
	Nodes     int            `json:"nodes"`
	Clients   int            `json:"clients"`
	Setup     []string       `json:"setup"`
	Workloads []string       `json:"workloads"`
	Counts    map[string]int `json:"counts"`
	LeftOut   []string       `json:"left_out,omitempty"`
	Outcome   string         `json:"outcome"`
}

// Add summarizes the run in dir into the folder runs under docs. Adding a run again changes nothing.
func Add(docs, dir string) error {
	r, err := record.ReadHeader(dir)
	if err != nil {
		return err
	}
	started, err := time.Parse(time.RFC3339, r.Started)
	switch {
	case err != nil || len(r.Setup) == 0:
		return fmt.Errorf("%s was not recorded by this version of ticketjepsen", dir)
	case r.Bug != "":
		return fmt.Errorf("%s is a run with a mutation", dir)
	case r.Fence != "" && r.Fence != string(bank.FenceOn):
		return fmt.Errorf("%s is a run with a broken fence", dir)
	}
	s := summary{
		Started: started.UTC(), Commit: r.Version, Machine: r.Machine, Seed: r.Seed, Seconds: r.End / 1e9, Nodes: r.Nodes,
		Clients: r.Clients, Setup: r.Setup, Workloads: r.Workloads, Counts: map[string]int{}, LeftOut: slices.Sorted(maps.Keys(r.LeftOut)),
	}
	s.Outcome, _ = r.Outcome()
	for _, c := range r.Counts {
		s.Counts[c.Name] = c.Value
	}
	text, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		return err
	}
	if err := os.Mkdir(filepath.Join(docs, "runs"), 0o755); err != nil && !os.IsExist(err) {
		return err
	}
	name := s.Started.Format("20060102-150405.000000") + ".json"
	return os.WriteFile(filepath.Join(docs, "runs", name), append(text, '\n'), 0o644)
}

// load returns all summaries, oldest first.
func load(docs string) ([]summary, error) {
	names, err := fs.Glob(os.DirFS(docs), "runs/*.json")
	list := make([]summary, len(names))
	for i, name := range names {
		text, err := os.ReadFile(filepath.Join(docs, name))
		if err == nil {
			err = json.Unmarshal(text, &list[i])
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return list, err
}
