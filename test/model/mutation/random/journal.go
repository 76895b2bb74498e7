package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
)

// An event is one line of the journal. Each has only some of the fields.
type event struct {
	Options  string `json:",omitempty"` // that the run was started with
	Measured *test  `json:",omitempty"`
	Killed   string `json:",omitempty"` // a mutant
	By       string `json:",omitempty"` // the test that killed it, and how
	Finished string `json:",omitempty"` // a test that has met all its mutants
}

// A journal records results as they come, so that an interrupted run can be resumed.
type journal struct {
	file     *os.File
	options  string
	measured map[string]*test
	killed   map[string]bool
	finished map[string]bool
}

// openJournal reads or starts the journal of a run with these options.
func openJournal(name, options string) (*journal, error) {
	file, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	j := &journal{file: file, measured: map[string]*test{}, killed: map[string]bool{}, finished: map[string]bool{}}
	switch err = j.replay(); {
	case err != nil:
	case j.options == "":
		err = j.record(event{Options: options})
	case j.options != options:
		err = fmt.Errorf("it belongs to a run with %s; remove its directory, or choose another", j.options)
	}
	if err != nil {
		file.Close()
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return j, nil
}

// replay drops a last line that was cut short.
func (j *journal) replay() error {
	text, err := io.ReadAll(j.file)
	if err != nil {
		return err
	}
	text = text[:bytes.LastIndexByte(text, '\n')+1]
	for line := range bytes.Lines(text) {
		var e event
		if err := json.Unmarshal(line, &e); err != nil {
			return err
		}
		j.apply(e)
	}
	return j.file.Truncate(int64(len(text)))
}

func (j *journal) record(e event) error {
	j.apply(e)
	lines := json.NewEncoder(j.file)
	lines.SetEscapeHTML(false)
	return lines.Encode(e)
}

func (j *journal) apply(e event) {
	switch {
	case e.Options != "":
		j.options = e.Options
	case e.Measured != nil:
		j.measured[e.Measured.String()] = e.Measured
	case e.Killed != "":
		j.killed[e.Killed] = true
	case e.Finished != "":
		j.finished[e.Finished] = true
	}
}
