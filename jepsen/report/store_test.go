package report_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"ticketing/jepsen/record"
	"ticketing/jepsen/report"
)

func TestARunComesBackAsItWasWritten(t *testing.T) {
	whole := badRun(1, time.Minute, 8, 2000)
	whole.Bug = "early-expiry"
	whole.Facts = []record.Fact{{At: 1, Client: 2, Key: "k\n\"<é", Kind: record.FactRead, Token: 1<<64 - 1, Value: -3}}
	whole.Ops[3].Owner, whole.Ops[3].Token = 1<<64-1, 1<<63
	for name, run := range map[string]*record.Run{"whole": whole, "empty": {}} {
		dir := filepath.Join(t.TempDir(), "new", name)
		for range 2 { // the second time over what is there
			if err := report.WriteRun(dir, run); err != nil {
				t.Fatal(err)
			}
		}
		got := &record.Run{}
		if err := json.Unmarshal([]byte(readFile(t, dir, "run.json")), got); err != nil {
			t.Fatal(err)
		}
		got.Ops = readLines[record.Op](t, dir, "ops.jsonl")
		got.Facts = readLines[record.Fact](t, dir, "facts.jsonl")
		if !reflect.DeepEqual(got, run) {
			t.Errorf("%s: wrote\n%+v\nread\n%+v", name, run, got)
		}
	}
}

func readFile(t *testing.T, dir, name string) string {
	text, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func readLines[T any](t *testing.T, dir, name string) (list []T) {
	for line := range strings.Lines(readFile(t, dir, name)) {
		var one T
		if err := json.Unmarshal([]byte(line), &one); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		list = append(list, one)
	}
	return list
}
