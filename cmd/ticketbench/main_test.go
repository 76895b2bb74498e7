package main

import (
	"bytes"
	"encoding/json"
	"io"
	"net"
	"os"
	"strings"
	"testing"

	"ticketing/test/kit/cluster"
)

func echoServer(t *testing.T) string {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	go func() {
		for {
			nc, err := ln.Accept()
			if err != nil {
				return
			}
			go func() { io.Copy(nc, nc); nc.Close() }()
		}
	}()
	return ln.Addr().String()
}

func bench(args ...string) (code int, stdout, stderr string) {
	var out, errs bytes.Buffer
	code = run(args, &out, &errs)
	return code, out.String(), errs.String()
}

func TestARunIsPrinted(t *testing.T) {
	common := "--target=echo --conns=2 --pipeline=3 --for=10ms --addr=" + echoServer(t) + " "
	for args, want := range map[string]string{
		"":                  "acquire/release pairs",
		"--json":            `{"target":"echo","conns":2,"pipeline":3,"keys":"unique",`,
		"--json --keys=4":   `"keys":"4",`,
		"--json --rate=100": `"rate":100,`,
		"--json --hold=100": `"pairs":100,"errors":0,`,
		"--hold=100":        "100 keys acquired and left held",
	} {
		code, stdout, stderr := bench(strings.Fields(common + args)...)
		oneJSONLine := json.Valid([]byte(stdout)) && strings.Count(stdout, "\n") == 1
		if code != 0 || !strings.Contains(stdout, want) || oneJSONLine != strings.Contains(args, "--json") {
			t.Errorf("%q ended with %d, want %q in: %s%s", args, code, want, stdout, stderr)
		}
	}
}

func TestWhatCannotBeRun(t *testing.T) {
	for args, want := range map[string]int{
		"--target=mysql": exitUsage, "--conns=0": exitUsage, "--pipeline=x": exitUsage, "--keys=none": exitUsage,
		"--keys=0": exitUsage, "--for=0s": exitUsage, "--hold=-1": exitUsage, "--fly": exitUsage, "extra": exitUsage,
		"--hold=1 --keys=1": exitUsage, "--rate=-1": exitUsage, "--rate=NaN": exitUsage, "--rate=1 --hold=1": exitUsage,
		"--wire=4": exitUsage, "--wire=3 --target=redis": exitUsage, "--wire=3 --hold=1": exitUsage,
		"--set=4": exitUsage, "--wire=3 --set=1": exitUsage, "--wire=3 --set=17": exitUsage,
		"--key-length=21": exitUsage, "--key-length=129": exitUsage, "--lease=1500ms": exitUsage, "--wire=3 --lease=1h": exitUsage,
		"--hold-time=2s --lease=2s": exitUsage, "--hold-time=6s": exitUsage, "--hold=1 --warm-up=1s": exitUsage, "--threads=-1": exitUsage,
		"--tls-ca=main.go": exitUsage, "--tls --tls-ca=main.go": exitUsage, "--auth-token-file=missing": exitUsage,
		"--vain=101": exitUsage, "--vain=50 --vain-wait=1500ms": exitUsage, "--vain-wait=1s": exitUsage, "--target=redis": exitFailure,
		"--redis-wait=1": exitUsage, "--target=redis --redis-wait=-1": exitUsage, "--target=redis --http=a:1": exitUsage,
		"--admin-token-file=missing": exitUsage, "--tls --tls-cert=main.go": exitUsage, "--tls --tls-cert=main.go --tls-key=main.go": exitUsage,
		"sweep": exitUsage, "sweep --rates=": exitUsage, "sweep --rates=10,0": exitUsage, "sweep --rates=10,fast": exitUsage,
		"sweep --rates=10,NaN": exitUsage, "sweep --rates=10,1e12": exitUsage, "sweep --rates=10 --hold=1": exitUsage,
	} {
		if code, stdout, stderr := bench(append(strings.Fields(args), "--addr=no-port")...); code != want || !strings.HasPrefix(stderr, "ticketbench: ") {
			t.Errorf("%q ended with %d, want %d: %s%s", args, code, want, stdout, stderr)
		}
	}
}

func TestASecretsDirectoryStandsInForTheConnectionFlags(t *testing.T) {
	dir := t.TempDir()
	if out, err := cluster.Run(cluster.Build(t, "ticketing/cmd/ticketd"), "certs", "--dir", dir, "127.0.0.1"); err != nil {
		t.Fatal(err, out)
	}
	s := cluster.Serve(t, "--memory", "--secrets-dir", dir+"/127.0.0.1")
	other := echoServer(t)
	for _, c := range []struct {
		listed, args string
		want         int
	}{
		{s.TLS, "", 0},
		{other, "--addr=" + s.TLS, 0},
		{s.TLS, "--auth-token-file=" + dir + "/127.0.0.1/admin-secret", exitFailure},
		{other, "--target=redis", exitUsage},
		{s.TLS, "--secrets-dir=" + dir + "/missing --addr=" + s.TLS, exitUsage},
	} {
		if err := os.WriteFile(dir+"/clients/addresses", []byte(c.listed), 0o600); err != nil {
			t.Fatal(err)
		}
		if code, stdout, stderr := bench(strings.Fields("--conns=1 --for=10ms --secrets-dir=" + dir + "/clients " + c.args)...); code != c.want {
			t.Errorf("%q ended with %d, want %d: %s%s", c.args, code, c.want, stdout, stderr)
		}
	}
}

func TestHelp(t *testing.T) {
	code, stdout, _ := bench("--help")
	if code != 0 || !strings.Contains(stdout, "$TICKETBENCH_PIPELINE") || !strings.Contains(stdout, "default 64") {
		t.Errorf("ended with %d:\n%s", code, stdout)
	}
}

func TestThePasswordOfRedisTravelsInClearOnlyByChoice(t *testing.T) {
	for _, c := range []struct {
		addr      string
		tls       *bool
		isRefused bool
	}{{"192.0.2.1:6379", nil, true}, {"192.0.2.1:6379", new(false), false}, {"192.0.2.1:6379", new(true), false}, {"[::1]:6379", nil, false}} {
		f := loadFlags{Target: "redis", Security: security{TLS: c.tls}}
		if err := f.checkPassword(access{addrs: []string{c.addr}, secret: []byte("word")}); (err != nil) != c.isRefused {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
