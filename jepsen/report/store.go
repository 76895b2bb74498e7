package report

import (
	"bufio"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"

	"ticketing/jepsen/record"
)

// The files of a run.
const (
	runFile   = "run.json"
	opsFile   = "ops.jsonl"
	factsFile = "facts.jsonl"
)

// WriteRun writes a run into dir, which is made if it is missing: run.json, and
// the requests and facts, a line each, in ops.jsonl and facts.jsonl. What such
// files held before is lost. run.json comes last: where it is, the others are
// whole. Keys that are not UTF-8 do not survive.
func WriteRun(dir string, r *record.Run) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if err := writeLines(filepath.Join(dir, opsFile), r.Ops); err != nil {
		return err
	}
	if err := writeLines(filepath.Join(dir, factsFile), r.Facts); err != nil {
		return err
	}
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, runFile), append(text, '\n'), 0o644)
}

func writeLines[T any](name string, list []T) error {
	file, err := os.Create(name)
	if err != nil {
		return err
	}
	buffer := bufio.NewWriter(file)
	encoder := json.NewEncoder(buffer)
	for i := range list {
		if err = encoder.Encode(&list[i]); err != nil {
			break
		}
	}
	return errors.Join(err, buffer.Flush(), file.Close())
}
