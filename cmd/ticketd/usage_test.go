package main

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"ticketing/internal/credentials/certtest"
	"ticketing/test/kit/need"
)

// An invalid flag gives exit code 2, is named, and changes nothing.
func TestWrongUsage(t *testing.T) {
	need.Slow(t)
	dir := t.TempDir()
	file := fileMaker(t, dir)
	blank := file("blank", "\n")
	wantUsageErrors(t, []usageCase{
		{"", "expected one of"},
		{"fly", "unexpected argument fly"},
		{"serve --fly", "unknown flag --fly"},
		{"serve extra", "unexpected argument extra"},
		{"serve --max-keys -1", "--max-keys"},
		{"serve --max-keys 0", "--max-keys"},
		{"serve --max-keys 4294967296", "--max-keys"},
		{"serve --max-inflight 0", "--max-inflight"},
		{"serve --max-watchers 0", "--max-watchers"},
		{"serve --max-client-watches 0", "--max-client-watches"},
		{"serve --max-http-waiters 0", "--max-http-waiters"},
		{"serve --max-inflight 9223372036854775807", "--max-inflight"},
		{"serve --max-conns 1000000000", "--max-conns"},
		{"serve --max-conns -1", "--max-conns"},
		{"serve --token-floor x", "--token-floor"},
		{"serve --wait-zero maybe", "--wait-zero"},
		{"serve --log-format xml", "--log-format"},
		{"serve --log-level loud", "--log-level"},
		{"serve --listen nowhere", "--listen"},
		{"serve --listen 127.0.0.1:99999", "--listen"},
		{"serve --http 1.2.3.4", "--http"},
		{"serve --http 0.0.0.0:0", "--admin-token-file"},
		{"serve --http :0", "--admin-token-file"},
		{"serve --trusted-proxies 127.0.0.1,proxy.example", `--trusted-proxies "proxy.example": expected an IP address`},
		{"serve --trusted-proxies 127.0.0.1", "--auth-token-file"},
		{"serve --trusted-proxies 127.0.0.1 --insecure", "--admin-token-file"},
		{"serve --http-host https://locks.example", "expected a host name"},
		{"serve --listen-tls 127.0.0.1:0", "--tls-cert"},
		{"serve --listen-https 127.0.0.1:0", "--tls-cert"},
		{"serve --tls-cert x", "--listen-tls"},
		{"serve --memory --require-store", "--require-store"},
		{"serve --pprof --http=", "--http"},
		{"serve --listen-peer 127.0.0.1:0", "--cluster"},
		{"serve --cluster-secret-file " + blank, "--cluster"},
		{"serve --listen 127.0.0.1:5225 --http 127.0.0.1:5225", "--listen and --http use the same address"},
		{"serve --cluster blue --memory", "--memory requires --members"},
		{"serve --cluster blue --memory --members a,b,c", "requires --max-lease"},
		{"check --cluster blue --memory --members a,b,c", "requires --max-lease"},
		{"serve --cluster blue --memory --max-lease 1m --members a,b,c,d", "three or five"},
		{"serve --cluster blue --memory --max-lease 1m --members a", "three or five"},
		{"serve --cluster blue --memory --max-lease 1m --members a,b,c --peer 2=d:1", "--peer cannot be combined with --memory"},
		{"serve --cluster blue --memory --max-lease 1m --members a,b,c --require-store", "--require-store"},
		{"serve --cluster blue --heartbeat 1ms", "--heartbeat"},
		{"serve --cluster blue --election-timeout 299ms", "three times"},
		{"serve --cluster blue --heartbeat 200ms", "three times"},
		{"serve --cluster blue --election-timeout 2m", "--election-timeout"},
		{"serve --cluster blue --tls-cert x", "--tls-key"},
		{"version extra", "unexpected argument extra"},
	})
}

// So do invalid secrets and certificates, and non-loopback addresses without them.
func TestWrongCredentials(t *testing.T) {
	need.Slow(t)
	dir := t.TempDir()
	file := fileMaker(t, dir)
	empty, blank, utf16 := file("empty", ""), file("blank", "\n"), file("wide", "\xff\xfeo\x00n\x00e\x00")
	secret := file("secret", "secret\n")
	open := file("open", "secret\n")
	if err := os.Chmod(open, 0o644); err != nil {
		t.Fatal(err)
	}
	certPEM, keyPEM := authority().Issue(certtest.Options{})
	cert, key := file("cert", string(certPEM)), file("key", string(keyPEM))
	lateCert, lateKey := authority().Issue(certtest.Options{Begins: -2 * time.Hour, Ends: -time.Hour})
	late := " --tls-cert " + file("late", string(lateCert)) + " --tls-key " + file("late-key", string(lateKey))
	byTLS := "serve --listen-tls 127.0.0.1:0 --tls-cert "
	wantUsageErrors(t, []usageCase{
		{byTLS + empty + " --tls-key " + empty, "--tls-cert, --tls-key: " + empty + " is empty"},
		{byTLS + filepath.Join(dir, "none") + " --tls-key " + key, "no such file"},
		{byTLS + dir + " --tls-key " + key, "is not a regular file"},
		{byTLS + secret + " --tls-key " + key, "contains no certificate"},
		{byTLS + key + " --tls-key " + cert, "contains no certificate"},
		{byTLS + cert + " --tls-key " + filepath.Join(dir, "late-key"), "replace both when renewing"},
		{"serve --listen-tls 127.0.0.1:0" + late, "expired on "},
		{byTLS + cert + " --tls-key " + open, "chmod 600"},
		{"serve --auth-token-file " + open, "chmod 600 " + open},
		{"serve --admin-token-file " + dir, "is not a regular file"},
		{"serve --auth-token-file " + filepath.Join(dir, "none"), "--auth-token-file"},
		{"serve --auth-token-file " + empty, "is empty"},
		{"serve --auth-token-file " + blank, "contains no secret"},
		{"serve --admin-token-file " + utf16, "UTF-16"},
		{"serve --listen 0.0.0.0:0", "--auth-token-file"},
		{"serve --listen 0.0.0.0:0", "--secrets-dir"},
		{"serve --http 0.0.0.0:0", "--secrets-dir"},
		{"serve --listen :0 --admin-token-file " + secret, "--auth-token-file"},
		{"serve --listen-tls [::]:0 --tls-cert " + cert + " --tls-key " + key, "--auth-token-file"},
		{"serve --listen-https [::]:0 --tls-cert " + cert + " --tls-key " + key, "--auth-token-file"},
		{"serve --insecure --http 0.0.0.0:0", "--admin-token-file"},
		{"serve --allow-plain-http --http=", "--allow-plain-http requires --http"},
		{"serve --listen 127.0.0.1:0 --tls-key " + key, "--tls-cert"},
		{"serve --peer-tls-cert " + cert, "--cluster"},
		{"serve --cluster blue --peer-tls-cert " + cert + " --peer-tls-key " + key, "--peer-tls-ca"},
		{"serve --cluster blue --cluster-secret-file " + empty, "is empty"},
	})
}

type usageCase struct{ args, want string }

// fileMaker returns a function that writes files into dir.
func fileMaker(t *testing.T, dir string) func(name, text string) (path string) {
	return func(name, text string) string {
		path := filepath.Join(dir, name)
		write(t, path, text)
		return path
	}
}

// wantUsageErrors runs each command line. Where that is one of serve, check must say the same.
func wantUsageErrors(t *testing.T, cases []usageCase) {
	t.Helper()
	data := filepath.Join(t.TempDir(), "data")
	for _, tc := range cases {
		t.Run(tc.args, func(t *testing.T) {
			args := strings.Fields(tc.args)
			if len(args) > 0 && args[0] == "serve" && !strings.Contains(tc.args, "--memory") {
				args = append(args, "--data-dir", data)
			}
			code, stdout, stderr := outcome(t, command(args...))
			if code != exitUsage || !strings.Contains(stderr, tc.want) || stdout != "" {
				t.Fatalf("exit code %d, want %q in %q, and %q should be empty", code, tc.want, stderr, stdout)
			}
			if strings.Count(stderr, "\n") != 1 {
				t.Fatalf("more than a line: %q", stderr)
			}
			if len(args) > 0 && args[0] == "serve" {
				wantCheck(t, exitUsage, stderr, args[1:]...)
			}
		})
	}
	if _, err := os.Stat(data); !os.IsNotExist(err) {
		t.Fatalf("a store was made: %v", err)
	}
}

// Every flag has an environment variable, which is validated alike. The flag wins.
func TestEnvironmentVariables(t *testing.T) {
	code, _, stderr := outcome(t, withEnv(command("serve"), "TICKETD_MAX_KEYS=many", "TICKETD_MEMORY=true"))
	if code != exitUsage || !strings.Contains(stderr, "max-keys") {
		t.Fatalf("exit code %d, %q", code, stderr)
	}
	for _, what := range []string{"serve", "check", "init", "join", "version"} {
		wantVariables(t, what)
	}
	s := serveEnv(t, []string{"TICKETD_MAX_KEYS=1", "TICKETD_MEMORY=true", "TICKETD_WAIT_ZERO=block"}, "--wait-zero=try")
	c := s.connect()
	ask := must(t)
	if got := ask(c.Ask(acquire(0, 60, 1, "one"))); got.Op != 'A' {
		t.Fatalf("got %+v", got)
	}
	if got := ask(c.Ask(acquire(0, 60, 1, "two"))); got.Op != 'B' {
		t.Fatalf("the variable of --max-keys has no effect: %+v", got)
	}
	if got := ask(c.Ask(acquire(0, 60, 1, "one"))); got.Op != 'T' {
		t.Fatalf("the flag does not win: %+v", got)
	}
}

func wantVariables(t *testing.T, what string) {
	t.Helper()
	code, help, _ := outcome(t, command(what, "--help"))
	if code != 0 {
		t.Fatalf("exit code %d", code)
	}
	for line := range strings.Lines(help) {
		name, isFlag := strings.CutPrefix(strings.TrimSpace(line), "--")
		if !isFlag || strings.HasPrefix(name, "version ") { // an action like --help, not a setting
			continue
		}
		name, _, _ = strings.Cut(strings.TrimSuffix(strings.Fields(name)[0], ","), "=")
		variable := "$TICKETD_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
		if !strings.Contains(strings.Join(strings.Fields(help), " "), variable+")") {
			t.Errorf("the help of %s has no %s", what, variable)
		}
	}
}

func TestHelpNamesUnitsAndDefaults(t *testing.T) {
	_, help, _ := outcome(t, command("serve", "--help"))
	help = strings.Join(strings.Fields(help), " ")
	for _, want := range []string{"127.0.0.1:5225", "127.0.0.1:5280", "./data", "1000000", "65536", "50000", "microseconds", "100ms", "500ms"} {
		if !strings.Contains(help, want) {
			t.Errorf("no %q in the help", want)
		}
	}
}

func TestEachFlagOfServeHasAHeading(t *testing.T) {
	for field := range reflect.TypeFor[serveFlags]().Fields() {
		if field.IsExported() && headings[field.Tag.Get("group")] == "" {
			t.Errorf("serveFlags.%s needs a tag group, with one of the keys of headings", field.Name)
		}
	}
	_, help, _ := outcome(t, command("serve", "--help"))
	_, belowExamples, _ := strings.Cut(help, "Examples:")
	for _, heading := range headings {
		if !strings.Contains(belowExamples, "\n"+heading+"\n") {
			t.Errorf("no %q below the examples", heading)
		}
	}
}

func TestVersion(t *testing.T) {
	code, stdout, _ := outcome(t, command("version"))
	if code != 0 || !strings.HasPrefix(stdout, "ticketd ") || strings.Count(stdout, "\n") != 1 {
		t.Fatalf("exit code %d, %q", code, stdout)
	}
	dir := filepath.Join(t.TempDir(), "data")
	code, _, stderr := outcome(t, command("version", "--data-dir", dir))
	if code != exitFailure || !strings.Contains(stderr, "no store here") {
		t.Fatalf("exit code %d, %q", code, stderr)
	}
	s := serve(t, "--data-dir", dir)
	for _, what := range []string{"in use", "at rest"} {
		code, stdout, stderr = outcome(t, command("version", "--data-dir", dir))
		if code != 0 || !strings.Contains(stdout, "mode     single") || !strings.Contains(stdout, "format   1, pebble") {
			t.Fatalf("store %s: exit code %d, %q, %q", what, code, stdout, stderr)
		}
		if what == "in use" {
			s.stop()
		}
	}
}
