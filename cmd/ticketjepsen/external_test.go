package main

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ticketing/jepsen/checker"
	"ticketing/jepsen/record"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/markdown"
	"ticketing/test/kit/need"
)

const examples = "../../jepsen/examples/"

func TestAPythonHistoryPassesUntilOneAnswerIsChanged(t *testing.T) {
	python := exec.Command(need.Program(t, "python3"), examples+"workload.py", "10")
	python.Env = append(os.Environ(), "JEPSEN_ADDRS="+cluster.Serve(t, "--data-dir", t.TempDir()).Addr)
	python.Stderr = t.Output()
	out, err := python.Output()
	history, dir := string(out), t.TempDir()
	grants := regexp.MustCompile(`"outcome": "A", "token": "\d+"`).FindAllString(history, 2)
	if err != nil || len(grants) < 2 {
		t.Fatalf("%v\n%s", err, out)
	}
	write(t, dir+"/run.json", `{"standalone": true}`)
	write(t, dir+"/ops.jsonl", history)
	expect(t, 0, "\nok\n", "judge", dir)

	// Unlike most changes, this one is wrong however slow the machine is.
	write(t, dir+"/ops.jsonl", strings.Replace(history, grants[1], grants[0], 1))
	expect(t, 1, "tokens: violated", "judge", dir)
	if page, err := os.ReadFile(dir + "/report.html"); !strings.Contains(string(page), "granted before") {
		t.Errorf("the report does not show the violation (%v)", err)
	}
}

func TestJudgeTheDocumentedExample(t *testing.T) {
	page, err := os.ReadFile("../../jepsen/README.md")
	if err != nil {
		t.Fatal(err)
	}
	history := markdown.Texts(string(page), "json", "")[0]
	const busy = `{"client":2,"conn":2,"kind":"acquire","key":"b","lease":1,"call":1,"return":2,"outcome":"B"}`
	for _, c := range []struct {
		ops, header, want string
		exit              int
	}{
		{history, `{}`, "\nok\n", 0},
		{strings.Replace(history, `"R"`, `"N"`, 1), `{}`, "linearizable: violated", 1},
		{history + busy, `{}`, "answers: violated", 1},
		{history, `{"nodes":3,"highest_node":5,"events":[{"from":1,"until":2,"kind":"members","nodes":[4,5],"changes":["grow"]}]}`, "1  change grow", 0},
		{history, `{"nodes":3,"events":[{"from":1,"until":2,"kind":"members","nodes":[4,5]}]}`, "node 4 is not between 1 and 3", exitNoVerdict},
		{history + busy, `{"limits":true}`, "\nok\n", 0},
		{history, `{"error":"lost a file"}`, "\ninconclusive", 2},
		{history, `{"counts":[{"name":"grants","value":5,"least":2}]}`, "\nvacuous\n", 2},
		{"", `{}`, "\nvacuous\n", 2},
		{history + `{"clint":1}`, `{}`, `unknown object member name "clint"`, 2},
	} {
		dir := t.TempDir()
		write(t, dir+"/ops.jsonl", c.ops)
		write(t, dir+"/run.json", c.header)
		expect(t, c.exit, c.want, "judge", dir)
	}
}

// runWithScript makes a whole run with an example workload, and judges it again.
func runWithScript(t *testing.T, script, workload string, args ...string) *record.Run {
	need.Program(t, "python3")
	dir := t.TempDir()
	out := expect(t, 0, "\nok", append(args, "--for=30s", fmt.Sprint("--seed=", need.Seed(t)), "--out", dir,
		"--fault-script", script, "--workload-program", examples+workload)...)
	t.Log(out)
	if again := expect(t, 0, "", "judge", dir); !strings.HasSuffix(out, again) {
		t.Errorf("judge says something else:\n%s", again)
	}
	r, err := record.Read(dir)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(r.Ops, func(o record.Op) bool { return o.Workload == workload }) ||
		!slices.ContainsFunc(r.Events, func(e record.Event) bool { return e.Kind == "script" && e.Effect != "" }) {
		t.Error("the workload or the script is not in the record")
	}
	return r
}

func TestRunWithTheExamples(t *testing.T) {
	need.Nightly(t)
	r := runWithScript(t, examples+"pause.sh", "workload.py", "--faults=script", "--program", cluster.Build(t, "ticketing/cmd/ticketd"))
	if len(r.Logs) == 0 || r.Logs[0].At >= 0 {
		t.Errorf("no log line from before the start: %v", r.Logs)
	}
}

// test/live/procedures runs this example against an attached cluster.
func TestRunWithTheExampleForThePythonLibrary(t *testing.T) {
	need.Nightly(t)
	t.Setenv("PYTHONPATH", "../../client/python/src")
	t.Setenv("TICKET_SECRETS_DIR", "/the/folder/of/another/cluster")
	runWithScript(t, examples+"pause.sh", "library_workload.py", "--faults=script", "--program", cluster.Build(t, "ticketing/cmd/ticketd"))
}

func TestTheWaitAfterALongOutageIsNoViolation(t *testing.T) {
	need.Nightly(t)
	const script = "#!/bin/sh\n[ $1$2 != inject1 ] || { kill -KILL $(echo $JEPSEN_PIDS | tr , ' '); sleep 26; }\n"
	r := runWithScript(t, write(t, t.TempDir()+"/outage", script), "workload.py", "--faults=script", "--program", cluster.Build(t, "ticketing/cmd/ticketd"))
	if waits := countOf(r, checker.Waited).Value; waits != 1 {
		t.Errorf("the cluster has waited %d times", waits)
	}
}

func TestRunOnAnAttachedCluster(t *testing.T) {
	need.Nightly(t)
	c := cluster.ForTest(t, cluster.Options{Nodes: 3})
	if err := c.StartAll(); err != nil {
		t.Fatal(err)
	}
	script := fmt.Sprintf("#!/bin/sh\nJEPSEN_PIDS=%d,%d,%d %spause.sh $1 $2\n", c.PID(1), c.PID(2), c.PID(3), examples)
	r := runWithScript(t, write(t, t.TempDir()+"/pause", script), "workload.py", fmt.Sprintf("--attach=1=%s,2=%s,3=%s", c.HTTP(1), c.HTTP(2), c.HTTP(3)))
	for _, o := range r.Ops {
		if o.Key != "" && !strings.HasPrefix(o.Key, "jepsen-") {
			t.Fatalf("%q may be somebody else's key", o.Key)
		}
	}
}

func TestAScriptThatCannotStartAMemberEndsTheRun(t *testing.T) {
	need.Nightly(t)
	const message = "the unit ticketd is masked"
	c, dir := startCluster(t, cluster.Options{}), t.TempDir()
	script := fmt.Sprintf("#!/bin/sh\nif [ $1 = inject ]; then kill -KILL %d; else echo %s >&2; exit 1; fi\n", c.PID(1), message)
	expect(t, exitNoVerdict, message, numbered(c, ""), "--for=1h", "--out", dir, "--faults=script", "--fault-script", write(t, t.TempDir()+"/kill", script))
	if page, err := os.ReadFile(dir + "/report.html"); !strings.Contains(string(page), message) {
		t.Errorf("the report lacks the script's message (%v)", err)
	}
}
