package logqueue

import (
	"bytes"
	"log/slog"
	"testing"
)

// Clients choose the keys in the audit log.
func TestTheLogCannotControlATerminal(t *testing.T) {
	for _, format := range []string{"text", "json"} {
		var out bytes.Buffer
		newSlog(&out, format, slog.LevelInfo).Warn("forced release", "key", "é\u009b2J\u202e")
		if !bytes.Contains(out.Bytes(), []byte(`"é\u009b2J\u202e"`)) {
			t.Errorf("%s: %q", format, &out)
		}
	}
}
