package record

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"testing"
)

// FuzzRecord: the strict decoder accepts nothing that package json refuses or reads otherwise,
// and what is valid is still so after it has been written.
func FuzzRecord(f *testing.F) {
	lines, err := os.ReadFile(filepath.Join("testdata", "sample.jsonl"))
	if err != nil {
		f.Fatal(err)
	}
	for line := range bytes.Lines(lines) {
		f.Add(line)
	}
	bank := &Bank{Tellers: []string{"go"}, Accounts: 2, Opening: 100}
	f.Fuzz(func(t *testing.T, text []byte) {
		checkDecoding(t, text, (*Run).validate)
		checkDecoding(t, text, (*Op).validate)
		checkDecoding(t, text, (*Fact).validate)
		checkDecoding(t, text, (*LogLine).validate)
		checkDecoding(t, text, bank.validTransfer)
		checkDecoding(t, text, bank.validAudit)
	})
}

func checkDecoding[T any](t *testing.T, text []byte, validate func(*T) error) {
	var ours, theirs, again T
	if decode(text, &ours) != nil {
		return
	}
	if err := json.Unmarshal(text, &theirs); err != nil || !reflect.DeepEqual(ours, theirs) {
		t.Fatalf("%s\nis %+v\npackage json says %+v, %v", text, ours, theirs, err)
	}
	if validate(&ours) != nil {
		return
	}
	written, err := json.Marshal(&ours)
	if err == nil {
		err = decode(written, &again)
	}
	if err == nil {
		err = validate(&again)
	}
	if err != nil {
		t.Errorf("%s\nis valid, but is written as\n%s\n%v", text, written, err)
	}
}
