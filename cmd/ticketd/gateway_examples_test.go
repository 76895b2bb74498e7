package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"ticketing/test/need"
)

// httpExamples maps each file to its interpreter and the other programs that it needs.
var httpExamples = map[string][]string{
	"lock.sh": {"sh", "curl", "jq"}, "lock.mjs": {"node"}, "Lock.java": {"java", "javac"}, "lock.php": {"php"}, "lock.rb": {"ruby"},
}

type httpExample struct {
	*exec.Cmd
	in  io.WriteCloser
	out *bufio.Reader
}

func startHTTPExample(t *testing.T, file, secret string, urls ...string) httpExample {
	for _, program := range httpExamples[file] {
		need.Program(t, program)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	cmd := exec.CommandContext(ctx, httpExamples[file][0], append([]string{file}, urls...)...)
	cmd.Dir, cmd.Stderr = "../../docs/examples", t.Output()
	cmd.Env = append(os.Environ(), "LEASE=15", "TICKET_SECRET="+secret, "JDK_JAVA_OPTIONS=-XX:TieredStopAtLevel=1")
	in, _ := cmd.StdinPipe()
	out, _ := cmd.StdoutPipe()
	t.Cleanup(func() {
		cancel()
		_ = cmd.Wait()
	})
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return httpExample{cmd, in, bufio.NewReader(out)}
}

// step has the example handle a line, and returns the token that it prints.
func (e httpExample) step() string {
	fmt.Fprintln(e.in, "step")
	line, _ := e.out.ReadString('\n')
	return strings.TrimSpace(strings.TrimPrefix(line, "step under token"))
}

func TestHTTPExamplesSurviveTheLeader(t *testing.T) {
	if testing.Short() {
		need.Capability(t, "a run without -short")
	}
	t.Parallel()
	secrets := filepath.Join(t.TempDir(), "secrets")
	write(t, secrets, "right\n")
	for file := range httpExamples {
		t.Run(file, func(t *testing.T) {
			c := servingTrio(t, "--auth-token-file", secrets)
			leader := c.leader()
			a, b := leader%3+1, (leader+1)%3+1
			e := startHTTPExample(t, file, "right", "http://"+c.HTTP(leader), "http://"+c.HTTP(a), "http://"+c.HTTP(b))
			token := e.step()
			c.must(c.Kill(leader))
			if again := e.step(); token == "" || again != token {
				t.Fatalf("token %q, then %q", token, again)
			}
			c.wait("the example renews on another node", func() bool { return strings.Contains(c.metrics(a)+c.metrics(b), `call="renew",code="200"`) })
			nodes := []httpCaller{newHTTPCaller(t, "http://"+c.HTTP(b), "right")}
			if got, _ := repeatHTTP(nodes, 0, "/acquire key=report"); got.status != http.StatusConflict {
				t.Errorf("while the example runs: %+v", got)
			}
			c.must(e.in.Close())
			c.must(e.Wait())
			if got, _ := repeatHTTP(nodes, 0, "/acquire key=report"); got.status != http.StatusOK {
				t.Errorf("after the example has ended: %+v", got)
			}
		})
	}
}

func TestHTTPExamplesNoticeALostLock(t *testing.T) {
	need.Nightly(t)
	for file := range httpExamples {
		t.Run(file, func(t *testing.T) {
			h := newHTTPCaller(t, "http://"+serve(t, "--memory").HTTP, "")
			e := startHTTPExample(t, file, "", h.url)
			h.want(http.StatusOK, "/release key=report&token="+e.step())
			e.step()
			if err := e.Wait(); e.ProcessState.ExitCode() <= 0 {
				t.Errorf("the example ended with %v", err)
			}
		})
	}
}

// The lock is gone after the last step, where no renewal for a next step would notice it.
func TestHTTPExamplesDoNotSucceedAfterALoss(t *testing.T) {
	t.Parallel()
	for file := range httpExamples {
		t.Run(file, func(t *testing.T) {
			h := newHTTPCaller(t, "http://"+serve(t, "--memory").HTTP, "")
			e := startHTTPExample(t, file, "", h.url)
			h.want(http.StatusOK, "/release key=report&token="+e.step())
			e.in.Close()
			if err := e.Wait(); e.ProcessState.ExitCode() <= 0 {
				t.Errorf("the example ended with %v", err)
			}
		})
	}
}

// After a blocked event loop the deadline has passed, but no timer has fired yet. Here each
// step moves Node's clock by an hour instead.
func TestTheNodeExampleAsksTheClock(t *testing.T) {
	preload := filepath.Join(t.TempDir(), "slow.cjs")
	write(t, preload, `const log = console.log, now = performance.now.bind(performance);
console.log = (line) => { log(line); performance.now = () => now() + 3600e3; };`)
	t.Setenv("NODE_OPTIONS", "--require="+preload)
	e := startHTTPExample(t, "lock.mjs", "", "http://"+serve(t, "--memory").HTTP)
	if first, second := e.step(), e.step(); first == "" || second != "" {
		t.Errorf("steps under the tokens %q and %q, want only the first", first, second)
	}
	e.in.Close()
	if err := e.Wait(); e.ProcessState.ExitCode() <= 0 {
		t.Errorf("the example ended with %v", err)
	}
}
