package consensus_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	. "ticketing/consensus"
	"ticketing/test/model/logsim"
)

// test/model/logsim/scenario.go describes the format of the files.
func TestScenarios(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("%d scenarios, %v", len(files), err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) { runScenario(t, file) })
	}
}

func runScenario(t *testing.T, file string) {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	outcome, err := logsim.RunScenario(file, string(text))
	if err != nil {
		t.Fatal(err)
	}
	if *Rewrite {
		if err := os.WriteFile(file, []byte(outcome.Text), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	for _, difference := range outcome.Differences {
		t.Error(difference)
	}
}
