package main

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
)

// panel and bar are the input of benchmarks/charts.
type panel struct {
	Title string
	Bars  []bar
}

type bar struct {
	Name, Label string
	Value       float64
}

// drawPicture runs benchmarks/charts, a separate module because of its dependencies. Without a headline it draws nothing.
func drawPicture(all results, file string) error {
	panels := all.panels()
	if panels == nil {
		return nil
	}
	input, err := json.Marshal(panels)
	if err != nil {
		return err
	}
	cmd := exec.Command("go", "run", "-C", "benchmarks/charts", ".")
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), os.Stderr
	svg, err := cmd.Output()
	if err != nil {
		return err
	}
	return os.WriteFile(file, svg, 0o644)
}

func (all results) panels() (panels []panel) {
	barOf := func(name string, r record) bar { return bar{name, thousands(r.PairsPerSec), r.PairsPerSec} }
	for _, a := range all.answers() {
		bars := []bar{barOf("ticketing", a.Ours)}
		for _, r := range a.Rivals {
			bars = append(bars, barOf(r.Rival, r.Peer))
		}
		panels = append(panels, panel{a.Title + ": " + a.Ours.Load, bars})
	}
	return panels
}
