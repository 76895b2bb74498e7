package pool

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"ticketing/test/kit/require"
	"ticketing/test/kit/tempdir"
)

func TestLinesThatShareAPathUnderDevGetAWarning(t *testing.T) {
	for text, want := range map[string]string{
		"a N=1 PORT=/dev/x\nb N=2 PORT='/dev/x'":                        "1, 2 share /dev/x",
		"a N=1 PORT=/dev/x out\n\nb N=2 PORT=/dev/x\nc N=3 PORT=/dev/x": "1, 3, 4 share /dev/x",
		"a IN=/dev/x OUT=/dev/y\nb IN=/dev/y OUT=/dev/z":                "1, 2 share /dev/y",
		"a IN=/dev/x OUT=/dev/x\nb IN=/dev/y OUT=/dev/y":                "",
		"a N=1 BAUD=9600 DIR=/devel\nb N=2 BAUD=9600 DIR=/devel":        "",
		"a N=1 PORT=/dev/null\nb N=2 PORT=/dev/null":                    "",
	} {
		if want != "" {
			want = "p: lines " + want + ", so two jobs can use it at once"
		}
		file := File{Path: "p", Devices: require.Value(parse([]byte(text)))}
		if got := strings.Join(file.Warnings(), "\n"); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestOnlyAValidFileWithVariablesIsTakenForAPool(t *testing.T) {
	for text, want := range map[string]bool{
		"gpu/0 GPU=0\n": true, sample: true,
		"": false, "4711\n": false, "pid=4711\n": false, "4711 rig1\n": false, "a\nb out\n": false,
		"gpu/0 GPU=0\n" + strings.Repeat("\n", fileMaxBytes): false,
	} {
		if got := IsFileWithVariables(tempdir.PrivateFile(t, text)); got != want {
			t.Errorf("%.40q: got %v", text, got)
		}
	}
	dir := t.TempDir()
	pipe := filepath.Join(dir, "pipe") // it has no writer, so opening it would block
	require.NoError(t, syscall.Mkfifo(pipe, 0o600))
	for _, path := range []string{pipe, dir, filepath.Join(dir, "missing")} {
		if IsFileWithVariables(path) {
			t.Errorf("%s is taken for a pool", path)
		}
	}
}
