package main

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"testing"

	"ticketing/consensus"
	"ticketing/internal/memberlist"
	"ticketing/server"
	"ticketing/storage"
)

// Both log formats show a store's ID in the form that replace-store takes.
func TestALogInJSONNamesTheStoreAsOthersDo(t *testing.T) {
	var out bytes.Buffer
	m := &memberlist.List{Cluster: "prod", Self: 1, Members: consensus.Founders(3).Members, Store: [16]byte{0xab}}
	(&serveFlags{}).logStartup(&server.Config{Member: m, Listed: m.First()}, slog.New(slog.NewJSONHandler(&out, nil)))
	for line := range bytes.Lines(out.Bytes()) {
		var output struct{ Store string }
		if err := json.Unmarshal(line, &output); err != nil {
			t.Fatalf("%v in %s", err, line)
		}
		if output.Store == storage.ID(m.Store).String() {
			return
		}
	}
	t.Errorf("no store in %s", out.Bytes())
}
