package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ticketing/cmd/ticket/internal/exit"
	"ticketing/test/kit/cluster"
)

// Linux allows file names that are not UTF-8; other systems may not.
const (
	latin1  = "caf\xe9"
	mangled = "caf\ufffd" // latin1 after a trip through JSON
)

func TestTheCommandGetsItsBytesUnchanged(t *testing.T) {
	t.Parallel()
	s := serve(t)
	sh := filepath.Join(t.TempDir(), latin1, "sh")
	if err := os.Mkdir(filepath.Dir(sh), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("/bin/sh", sh); err != nil {
		t.Fatal(err)
	}
	args := []string{latin1, mangled, "\xff\xfe", "", " ", "a\nb", `a\,b`, "--", "-x\xe9", "--wait=\xe9", "--help", "~/x", "${x}"}
	want := latin1 + "|" + strings.Join(args, "|") + "|"
	for _, start := range []string{"run k --", "run k"} {
		line := append(strings.Fields(start), sh, "-c", `printf '%s|' "$VALUE" "$@"`, "sh")
		if got, _ := wantCode(t, inEnv(ticket(t, s, append(line, args...)...), "VALUE="+latin1), 0); got != want {
			t.Errorf("%s:\ngot  %q\nwant %q", start, got, want)
		}
	}
}

func TestAKeyThatIsNotUTF8NeverMatchesAnother(t *testing.T) {
	t.Parallel()
	s := serve(t)
	lock := take(t, s, mangled, patience, time.Hour)
	for _, args := range [][]string{
		{"run", latin1, "--wait=0s", "--", "true"}, {"acquire", "--lease=30s", latin1, "--wait=0s"}, {"release", latin1, "1"}, {"force-release", latin1},
	} {
		if _, stderr := wantCode(t, ticket(t, s, args...), exit.Usage); !strings.Contains(stderr, `"caf\xe9"`) {
			t.Errorf("%q does not name the key: %q", args, stderr)
		}
	}
	if stdout, _ := wantCode(t, ticket(t, s, "locks", "--prefix", latin1), 0); strings.Contains(stdout, "caf") {
		t.Errorf("the prefix matches another key:\n%s", stdout)
	}
	if err := lock.Release(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestKeysSurviveURLsAndJSON(t *testing.T) {
	t.Parallel()
	s := serve(t)
	const key = "a+b%41&c=d;#?/../<\"\\\t\x01\x7f\u2028e\u0301\ufffd"
	for _, args := range [][]string{{"acquire", key, "--lease=1h"}, {"locks", "--prefix", key}, {"force-release", key}} {
		stdout, _ := wantCode(t, ticket(t, s, append(args, "--json")...), 0)
		var got struct{ Key string }
		if err := json.Unmarshal([]byte(strings.Trim(stdout, "[]\n")), &got); err != nil || got.Key != key {
			t.Errorf("%s printed %s, error %v", args[0], stdout, err)
		}
	}
}

func TestBothProgramsUseFileNamesUnchanged(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	secret, data := filepath.Join(dir, latin1), filepath.Join(dir, latin1+".data")
	if err := os.WriteFile(secret, []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s := cluster.Serve(t, "--data-dir", data, "--auth-token-file", secret, "--admin-token-file="+secret)
	if files, err := os.ReadDir(data); len(files) == 0 {
		t.Errorf("no store in %q, error %v", data, err)
	}
	wantCode(t, ticket(t, s, "acquire", "--lease=30s", "k", "--auth-token-file", secret), 0)
	wantCode(t, inEnv(ticket(t, s, "status"), "TICKET_ADMIN_TOKEN_FILE="+secret), 0)
}
