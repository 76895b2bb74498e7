package client

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestFromEnvironment(t *testing.T) {
	secretFile := filepath.Join(t.TempDir(), "secret")
	writeFile(t, secretFile, "# a comment\nfrom the file\r\n")
	for _, tc := range []struct{ variables, want string }{
		{"", `[127.0.0.1:5225] "" false`},
		{"ADDR= \r|TLS= |AUTH_TOKEN_FILE=\r", `[127.0.0.1:5225] "" false`},
		{"ADDR=\uFEFFa:1, b:2 a:1,,\r|TLS=Yes\r|AUTH_TOKEN_FILE=" + secretFile + "\r", `[a:1 b:2] "from the file" true`},
		{"TLS=0|TLS_CA=/missing", `[127.0.0.1:5225] "" false`},
		{"ADDR=a", `TICKET_ADDR "a": expected HOST:PORT`},
		{"ADDR=a:0", "the port must be"},
		{"ADDR=,", "TICKET_ADDR is empty"},
		{"TLS=on", `TICKET_TLS "on"`},
		{"AUTH_TOKEN_FILE=/missing", "secret file: open /missing"},
		{"TLS=1|TLS_CA=" + secretFile, "contains no certificate"},
	} {
		for _, variable := range slices.Concat([]string{"ADDR", "TLS", "TLS_CA", "AUTH_TOKEN_FILE", "SECRETS_DIR"}, strings.Split(tc.variables, "|")) {
			name, value, _ := strings.Cut(variable, "=")
			t.Setenv("TICKET_"+name, value)
		}
		c, err := FromEnvironment()
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%v %q %v", c.pool.addresses(), c.keyring.secret(), c.keyring.tlsConfig() != nil)
		}
		if !strings.Contains(got, tc.want) || err != nil && !errors.Is(err, ErrArgument) {
			t.Errorf("%q: got %s, want %s", tc.variables, got, tc.want)
		}
	}
}

func TestARefusedSecretIsFollowedOnlyByItsSuccessor(t *testing.T) {
	path := filepath.Join(t.TempDir(), "secret")
	writeFile(t, path, `"old"`)
	c, err := New([]string{"a:1"}, WithSecretFile(path))
	if err != nil {
		t.Fatal(err)
	}
	wantRefusal := func(secret string, another bool) {
		t.Helper()
		if got := c.keyring.secret(); string(got) != secret || c.keyring.refuse(got) != another {
			t.Errorf("tried %q, want %q and another: %v", got, secret, another)
		}
	}
	wantRefusal("old", false)
	writeFile(t, path, "") // it is being replaced
	wantRefusal("old", false)
	writeFile(t, path, "new")
	wantRefusal("old", true)
	wantRefusal("new", false)
}

func TestASecretFromAPipeIsReadOnce(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	w.WriteString("piped\n")
	w.Close()
	for range 2 {
		c, err := New([]string{"a:1"}, WithSecretFile(fmt.Sprint("/dev/fd/", r.Fd())))
		if err != nil || string(c.keyring.secret()) != "piped" {
			t.Fatalf("error %v, or a wrong secret", err)
		}
	}
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}
