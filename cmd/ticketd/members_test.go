package main

import (
	"path/filepath"
	"strings"
	"testing"
)

var threeMembers = []string{
	"1=127.0.0.1:7001,127.0.0.1:7101,http=127.0.0.1:7201,tls=127.0.0.1:7301,wire3=127.0.0.1:7401",
	"2=127.0.0.1:7002,127.0.0.1:7102,http=127.0.0.1:7202,tls=127.0.0.1:7302,wire3=127.0.0.1:7402",
	"3=db-3.example.net:7003,127.0.0.1:7103,tls=db-3.example.net:7303,wire3=db-3.example.net:7403",
}

// Invalid arguments to init give exit code 2 and create nothing.
func TestWrongUseOfInit(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	three := "--member=" + strings.Join(threeMembers, " ")
	for _, tc := range []struct {
		args []string
		want string
	}{
		{[]string{"--cluster=blue", "--node=1", three}, "--data-dir"},
		{[]string{"--data-dir=" + dir, "--node=1", three}, "--cluster"},
		{[]string{"--data-dir=" + dir, "--cluster=blue", three}, "--node"},
		{[]string{"--data-dir=" + dir, "--cluster=blue", "--node=1"}, "--member"},
		{[]string{"--data-dir=" + dir, "--cluster=a b", "--node=1", three}, "--cluster"},
		{[]string{"--data-dir=" + dir, "--cluster=blue", "--node=4", three}, "not one of the 3 members"},
		{[]string{"--data-dir=" + dir, "--cluster=blue", "--node=0", three}, "not one of the 3 members"},
		{[]string{"--data-dir=" + dir, "--cluster=blue", "--node=1", "--member=" + threeMembers[0]}, "three or five"},
		{[]string{"--data-dir=" + dir, "--cluster=blue", "--node=1", three, "--member=3=127.0.0.1:1,127.0.0.1:2"}, "three or five"},
		{[]string{"--data-dir=" + dir, "--cluster=blue", "--node=1", "--member=1=127.0.0.1:1,127.0.0.1:2 2=127.0.0.1:3,127.0.0.1:4 2=127.0.0.1:5,127.0.0.1:6"}, "numbered from 1 to 3"},
		{[]string{"--data-dir=" + dir, "--cluster=blue", "--node=1", "--member=1=127.0.0.1:1,127.0.0.1:2 2=127.0.0.1:3,127.0.0.1:4 3=127.0.0.1:5,127.0.0.1:1"}, "both node 1 and node 3"},
		{[]string{"--data-dir=" + dir, "--cluster=blue", "--node=1", "--member=1=127.0.0.1:1 2=127.0.0.1:3,127.0.0.1:4 3=127.0.0.1:5,127.0.0.1:6"}, "two addresses"},
		{[]string{"--data-dir=" + dir, "--cluster=blue", "--node=1", "--member=one=127.0.0.1:1,127.0.0.1:2"}, "node number"},
		{[]string{"--data-dir=" + dir, "--cluster=blue", "--node=1", "--member=1=127.0.0.1:1,127.0.0.1:2,ftp=x:1"}, "ftp"},
		{[]string{"--data-dir=" + dir, "--cluster=blue", "--node=1", "--member=1=127.0.0.1:1,127.0.0.1:2,tls="}, "no address"},
		{[]string{"--data-dir=" + dir, "--cluster=blue", "--node=1", "--member=1=127.0.0.1:0,127.0.0.1:2"}, "from 1 to 65535"},
		{[]string{"--data-dir=" + dir, "--cluster=blue", "--node=1", "--member=1=:1,127.0.0.1:2"}, "expected a host"},
	} {
		t.Run(strings.Join(tc.args, " "), func(t *testing.T) {
			code, stdout, stderr := outcome(t, command(append([]string{"init"}, tc.args...)...))
			if code != exitUsage || !strings.Contains(stderr, tc.want) || stdout != "" || strings.Count(stderr, "\n") != 1 {
				t.Fatalf("exit code %d, want %q in %q, and %q should be empty", code, tc.want, stderr, stdout)
			}
		})
	}
	if contents(t, filepath.Dir(dir)) != "" {
		t.Error("something was made")
	}
}
