package main

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"testing"

	"ticketing/storage"
)

// Both log formats show a store's ID in the form that replace-store takes.
func TestALogInJSONNamesTheStoreAsOthersDo(t *testing.T) {
	var out bytes.Buffer
	m := &membership{cluster: "prod", self: 1, members: make([]member, 3), store: [16]byte{0xab}}
	(&serveFlags{}).logStartup(&resolvedConfig{member: m}, slog.New(slog.NewJSONHandler(&out, nil)))
	for line := range bytes.Lines(out.Bytes()) {
		var output struct{ Store string }
		if err := json.Unmarshal(line, &output); err != nil {
			t.Fatalf("%v in %s", err, line)
		}
		if output.Store == storage.ID(m.store).String() {
			return
		}
	}
	t.Errorf("no store in %s", out.Bytes())
}

// Clients choose the keys in the audit log.
func TestTheLogCannotControlATerminal(t *testing.T) {
	for _, format := range []string{"text", "json"} {
		var out bytes.Buffer
		newSlog(&out, format, slog.LevelInfo).Warn(forcedRelease, "key", "é\u009b2J\u202e")
		if !bytes.Contains(out.Bytes(), []byte(`"é\u009b2J\u202e"`)) {
			t.Errorf("%s: %q", format, &out)
		}
	}
}
