package pool

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"ticketing/test/kit/require"
	"ticketing/test/kit/tempdir"
)

func TestTwoDevicesShareAPathUnderDevOnlyIfACommentSaysSo(t *testing.T) {
	const hub = "a PORT=/dev/a HUB=/dev/hub\nb PORT=/dev/b HUB=/dev/hub"
	for text, want := range map[string]string{
		"a N=1 PORT=/dev/x\nb N=2 PORT='/dev/x'":                        "line 2: /dev/x is on line 1 too",
		"a N=1 PORT=/dev/x out\n\nb N=2 PORT=/dev/x\nc N=3 PORT=/dev/x": "line 4: /dev/x is on line 3 too",
		"a IN=/dev/x OUT=/dev/y\nb IN=/dev/y OUT=/dev/z":                "line 2: /dev/y is on line 1 too",
		"a N=1 PORT=/dev/x out\nb N=2 PORT=/dev/x":                      "",
		"a IN=/dev/x OUT=/dev/x\nb IN=/dev/y OUT=/dev/y":                "",
		"a N=1 BAUD=9600 DIR=/devel\nb N=2 BAUD=9600 DIR=/devel":        "",
		"a N=1 PORT=/dev/null\nb N=2 PORT=/dev/null":                    "",

		hub:                                     `"# shares /dev/hub"`,
		hub + " # shares /dev/hub2":             "/dev/hub is on line 1 too",
		hub + " # at /dev/hub":                  "/dev/hub is on line 1 too",
		hub + " # shares /dev/hub":              "",
		hub + " # new; shares /dev/hub, /dev/z": "",
		hub + " out # broken # shares /dev/hub\nc PORT=/dev/c HUB=/dev/hub":                                  "",
		"a N=1 PORT=/dev/a HUB=/dev/hub # shares /dev/hub\nb N=2 PORT=/dev/a HUB=/dev/hub # shares /dev/hub": "/dev/a is on line 1 too",
	} {
		file := File{Path: tempdir.PrivateFile(t, text)}
		if err := file.Read(); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestOnlyAValidFileWithVariablesIsTakenForAPool(t *testing.T) {
	for text, want := range map[string]bool{
		"gpu/0 GPU=0\n": true, sample: true, "a N=1 PORT=/dev/x\nb N=2 PORT=/dev/x": true,
		"#!/bin/sh\nmake ENV=prod\n": false,
		"":                           false, "4711\n": false, "pid=4711\n": false, "4711 rig1\n": false, "a\nb out\n": false,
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
