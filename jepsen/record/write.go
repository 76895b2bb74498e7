package record

import (
	"bufio"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
)

// The files of a run.
const (
	runFile   = "run.json"
	opsFile   = "ops.jsonl"
	factsFile = "facts.jsonl"
	logsFile  = "logs.jsonl"

	transfersFile = "transfers.jsonl"
	auditsFile    = "audits.jsonl"
)

// Write writes a run into dir, in the format of jepsen/README.md. run.json comes last,
// so that the other files are complete if it exists.
func Write(dir string, r *Run) error {
	if err := errors.Join(
		writeLines(filepath.Join(dir, opsFile), r.Ops),
		writeLines(filepath.Join(dir, factsFile), r.Facts),
		writeLines(filepath.Join(dir, logsFile), r.Logs),
	); err != nil {
		return err
	}
	if len(r.Tellers) > 0 {
		if err := errors.Join(
			writeLines(filepath.Join(dir, transfersFile), r.Transfers),
			writeLines(filepath.Join(dir, auditsFile), r.Audits),
		); err != nil {
			return err
		}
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
