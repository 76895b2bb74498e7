package main

import (
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"ticketing/client"
	"ticketing/test/kit/require"
)

const threeDevices = "c DEV=3\nb DEV=2\na DEV=1\n"

// newPoolScene has the file "p".
func newPoolScene(t *testing.T, content string) *scene {
	s := newScene(t)
	s.savePool(content)
	return s
}

// savePool dates the file back, so that no job waits for the rest of it.
func (s *scene) savePool(content string) {
	s.must(os.WriteFile(s.path("p.new"), []byte(content), 0o600))
	s.must(os.Chtimes(s.path("p.new"), time.Time{}, time.Now().Add(-time.Hour)))
	s.must(os.Rename(s.path("p.new"), s.path("p")))
}

func (s *scene) awaitText(file, text string) {
	s.Helper()
	require.Eventually(s.T, file+" has "+text, func() bool { return strings.Contains(s.read(file), text) })
}

func (s *scene) holdKey(key string) *client.Lock {
	return take(s.T, s.server, key, patience, time.Hour)
}

func (s *scene) awaitQueued() {
	s.Helper()
	require.Eventually(s.T, "the job waits", func() bool { return hasWaiter(s.T, s.server) })
}

func TestCommandLinesWithAPool(t *testing.T) {
	t.Parallel()
	const run, show = "ticket run --pool p ", ` -- sh -c 'echo "$TICKET_KEYS=$DEV"'`
	for name, c := range map[string]struct {
		line           string
		code           int
		stdout, stderr string
	}{
		"one by default":       {run + show, 0, "a=1\n", "^$"},
		"order of the keys":    {run + "--take 3" + show, 0, "a b c=1,2,3\n", "^$"},
		"no dashes":            {run + "echo -q", 0, "-q\n", "^$"},
		"the command's words":  {run + "-- echo a -- --pool", 0, "a -- --pool\n", "^$"},
		"no variables":         {"env TICKET_POOL=p TICKET_CHECK=false ticket run k echo --pool p", 0, "--pool p\n", "^$"},
		"narrowed":             {"env DEV=3,2 " + run + "--check true" + show, 0, "b=2\n", "^$"},
		"foreign value":        {"env DEV=7 " + run + show, 2, "", "only if this job may use every device"},
		"narrowed too far":     {"env DEV=3 " + run + "--take 2" + show, 2, "", "confined to 1 by DEV"},
		"nested":               {run + "-- " + run + show, 2, "", "holds a of the same pool"},
		"nested twice":         {run + "-- ticket run 'x y' --take 1 -- " + run + show, 2, "", "holds a of the same pool"},
		"pipe in another pool": {run + `-- sh -c 'echo x X=9 | ticket run --pool /dev/stdin -- printenv DEV X'`, 0, "1\n9\n", "^$"},
		"leftovers":            {run + "-- sh -c 'sleep 1000 & exit 7'", 7, "", "has left running"},
		"leftovers stay":       {run + "--end-leftovers=false -- sh -c 'work plain >/dev/null 2>&1 &'", 0, "", "^$"},

		"failed check":        {run + `-n --take 2 --check 'echo "[$TICKET_KEYS]"; test $DEV != 1'` + show, 0, "b c=2,3\n", `(?s)^\[a]\n\[b]\n.*a failed its check`},
		"quiet":               {run + `-q --check 'test $DEV = 3'` + show, 0, "c=3\n", "^$"},
		"check has no input":  {run + "--take 2 --check cat -- cat <p", 0, threeDevices, "^$"},
		"check is locked":     {run + "-n --check 'ticket renew $TICKET_KEYS $TICKET_TOKEN'" + show, 0, "a=1\n", "^$"},
		"out during a check":  {run + `--check 'sed -i "/^a/s/$/ out/" p'` + show, 0, "b=2\n", "a is out"},
		"changed in a check":  {run + `--check 'sed -i s/1/9/ p'` + show, 0, "b=2\n", "has changed"},
		"lost in a check":     {run + `--no-keep --check 'if mkdir once; then ticket release a $TICKET_TOKEN; fi'` + show, 0, "a=1\n", "during --check"},
		"no such check":       {run + "--check ./missing" + show, 127, "", "could not be run for any device"},
		"check is no program": {run + "--take 2 --check ./p" + show, 126, "", "could not be run for any device"},
		"rebooting":           {"env DEV=1 " + run + "--check '! mkdir once'" + show, 0, "a=1\n", "a failed its check"},
		"all dead":            {run + "-n -q -E 0 --at-least 1h --check false" + show, 75, "", "a failed.*b failed.*c failed"},
		"wait ends":           {run + "-w 300ms --json -E 0 --check false" + show, 75, "", `^{.*a failed.*"reason":"no_devices"}\n$`},
		"conflict":            {"ticket run 'b c' --all -- " + run + "-n -E 9 --check false" + show, 9, "", "held by.*a failed"},

		"key first":      {"ticket run k --pool p -- true", 2, "", "not both"},
		"key last":       {run + "k -- true", 2, "", "not both"},
		"no command":     {run, 2, "", "<command>"},
		"unknown flag":   {run + "--tkae 2 -- true", 2, "", "unknown flag --tkae"},
		"two pools":      {run + "--pool p true", 2, "", "more than once"},
		"empty pool":     {"ticket run --pool '' true", 2, "", "--pool is empty"},
		"empty, with =":  {"ticket inspect --pool=", 2, "", "--pool is empty"},
		"two checks":     {run + "--check a --check b true", 2, "", "more than once"},
		"empty check":    {run + "--check '' true", 2, "", "is empty"},
		"check alone":    {"ticket run --check true k true", 2, "", "needs --pool"},
		"shared":         {run + "--shared true", 2, "", "one holder"},
		"none":           {run + "--take 0 true", 2, "", "from 1 to"},
		"too many":       {run + "--take 4 true", 2, "", "which is 3"},
		"no file":        {"ticket run --pool q true", 2, "", "no such file"},
		"endless file":   {"ticket inspect --pool /dev/zero", 2, "", "at most"},
		"inspect of key": {"ticket inspect --pool p k", 2, "", "unexpected argument"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newPoolScene(t, threeDevices)
			stdout, stderr := wantCode(t, s.command(c.line), c.code)
			if strings.Contains(c.line, "--check") {
				// A search of three seconds ends with this line. Each check starts a guard, which is slow with the race detector.
				stderr = regexp.MustCompile("ticket: holding .*\n").ReplaceAllString(stderr, "")
			}
			if stdout != c.stdout || !regexp.MustCompile(c.stderr).MatchString(stderr) {
				t.Errorf("%s printed %q and %q, want %q and %q", c.line, stdout, stderr, c.stdout, c.stderr)
			}
			if locks := heldLocks(t, s.server); len(locks) > 0 {
				t.Errorf("it has left %v", locks)
			}
		})
	}
}

func TestAWaitingJobFollowsItsFile(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ content, device, says string }{
		"out":  {"a DEV=1 out # smoke\nb DEV=2", "2", "a is out (smoke)"},
		"gone": {"b DEV=2", "2", "a is no longer in the pool"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newPoolScene(t, "a DEV=1\nb DEV=2")
			a, b := s.holdKey("a"), s.holdKey("b")
			job := s.start("ticket run --pool p --check true -- printenv DEV >got 2>said")
			s.awaitQueued()
			s.savePool(c.content)
			s.must(a.Release(t.Context()))
			s.must(b.Release(t.Context()))
			s.wantEnd(job, "exit status 0")
			s.awaitFile("got", c.device)
			if said := s.read("said"); !strings.Contains(said, c.says) {
				t.Errorf("it said %q", said)
			}
		})
	}
}

func TestAJobThatAsksAgainLastIsStillFirst(t *testing.T) {
	s := newPoolScene(t, "a\nb out")
	c := require.Value(client.Dial(t.Context(), []string{s.server.Addr}))
	defer c.Close()
	awaitWaiters := func(key string, count int) {
		require.Eventually(t, "the jobs wait", func() bool { return require.Value(c.Inspect(t.Context(), key)).Waiters == count })
	}
	a, _ := s.holdKey("a"), s.holdKey("b")
	first := s.start("ticket run --pool p -- sh -c 'echo first >>order'")
	awaitWaiters("a", 1)
	second := s.start("ticket run --pool p -- sh -c 'echo second >>order'")
	awaitWaiters("a", 2)
	s.must(first.Process.Signal(syscall.SIGSTOP))
	s.savePool("a\nb")
	awaitWaiters("b", 1)
	s.must(first.Process.Signal(syscall.SIGCONT))
	awaitWaiters("b", 2)
	awaitWaiters("a", 2)
	s.must(a.Release(t.Context()))
	s.wantEnd(second, "exit status 0")
	s.wantEnd(first, "exit status 0")
	if order := s.read("order"); !strings.HasPrefix(order, "first") {
		t.Errorf("the order was %q", order)
	}
}

func TestAJobThatArrivesWhileItsDeviceIsOutHasItsPositionAndCountsItsWait(t *testing.T) {
	s := newPoolScene(t, "a out")
	a := s.holdKey("a")
	first := s.start("ticket run --pool p -- sh -c 'echo first >>order' 2>said")
	s.awaitText("said", "waiting outside the queue")
	second := s.start("ticket run a -w 5m -- sh -c 'echo second >>order'")
	s.awaitQueued()
	s.savePool("a")
	s.awaitText("said", "2 jobs are waiting")
	if said := s.read("said"); strings.Contains(said, "still waiting after 3s") {
		t.Errorf("the job has left out the time before its request: %q", said)
	}
	s.must(a.Release(t.Context()))
	s.wantEnd(second, "exit status 0")
	s.wantEnd(first, "exit status 0")
	if order := s.read("order"); !strings.HasPrefix(order, "first") {
		t.Errorf("the order was %q", order)
	}
}

func TestAJobLeavesTheQueueWhileTooFewDevicesAreIn(t *testing.T) {
	s := newPoolScene(t, "a\nb")
	a := s.holdKey("a")
	big := s.start("ticket run --pool p --take 2 -- true")
	s.awaitQueued()
	s.savePool("a out\nb")
	s.wantEnd(s.start("ticket run --pool p -- true"), "exit status 0")
	s.must(a.Release(t.Context()))
	s.savePool("a\nb")
	s.wantEnd(big, "exit status 0")
}

func TestAWaitingJobSaysWhyAndTakesADeviceThatComesBack(t *testing.T) {
	s := newPoolScene(t, "a\nb out")
	s.holdKey("a")
	job := s.start("ticket run --pool p -- true 2>said")
	s.awaitText("said", "b is out\n  a: held by")
	s.savePool("a\nb")
	s.wantEnd(job, "exit status 0")
	s.awaitText("said", "holding b until true exits")
}

func TestAWaitingJobTriesARebootedDeviceAgain(t *testing.T) {
	s := newPoolScene(t, "a\nb")
	s.holdKey("b")
	s.start("ticket run b -w 5m -- true")
	s.awaitQueued()
	wantCode(t, s.command("ticket run --pool p -w 2m --check '! mkdir once' -- true"), 0)
}

func TestAGrantEndsTheCheckOfAnotherDevice(t *testing.T) {
	s := newPoolScene(t, "a\nb")
	wantCode(t, s.command("ticket acquire b --holder-id other --lease 1h"), 0)
	// The second check of a frees b, and then hangs.
	const check = `test $TICKET_KEYS = b && exit; mkdir once && exit 1; ` +
		`trap "touch stopped" TERM; ticket release b --holder-id other && sleep 1000`
	wantCode(t, s.command("ticket run --pool p -w 2m --check '"+check+"' -- ticket run a -n -- test -e stopped"), 0)
}

func TestOutAtTheEndOfACommentGetsAWarning(t *testing.T) {
	s := newPoolScene(t, "a # smoke out # again\nb # left slot OUT\nc # out # smoke\nd out # burnt out\ne # was out in May")
	for _, line := range []string{"ticket inspect --pool p", "ticket run --pool p true"} {
		_, stderr := wantCode(t, s.command(line), 0)
		if got := regexp.MustCompile(`line \d`).FindAllString(stderr, -1); strings.Join(got, ",") != "line 1,line 2" {
			t.Errorf("%s said %q", line, stderr)
		}
	}
}

func TestTheDefaultWaitWithAPool(t *testing.T) {
	for _, c := range []struct {
		variable, flags string
		want            time.Duration
	}{{"", "", time.Hour}, {" ", "", time.Hour}, {"30s", "", 30 * time.Second}, {"", "-w 30s", 30 * time.Second}} {
		t.Setenv("TICKET_WAIT", c.variable)
		var flags cli
		parser := kong.Must(&flags, kong.DefaultEnvars("TICKET"))
		if _, err := parse(parser, strings.Fields("run --pool p "+c.flags+" true")); err != nil || time.Duration(flags.Run.Wait) != c.want {
			t.Errorf("%+v: got %v, %v", c, time.Duration(flags.Run.Wait), err)
		}
	}
}

func TestASignalEndsTheSearchForDevices(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ check, file, text string }{
		"in a check": {"exec work slow", "log", "start"},
		"in a pause": {"false", "said", "too few"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newPoolScene(t, "a")
			job := s.start("ticket run --pool p --check '" + c.check + "' -- echo ran >got 2>said")
			s.awaitText(c.file, c.text)
			s.must(job.Process.Signal(syscall.SIGTERM))
			s.wantEnd(job, "exit status 143")
			if locks := heldLocks(t, s.server); len(locks) > 0 || s.read("got") != "" {
				t.Errorf("it has left %v, and printed %q", locks, s.read("got"))
			}
		})
	}
}

func TestJobControlWorksAfterACheck(t *testing.T) {
	t.Parallel()
	atPrompt(t, "Ctrl-Z", func(s *scene, press keyboard) {
		s.savePool("a DEV=1\nb DEV=2")
		b := s.holdKey("b")
		// After 127 the job gives the device back at once, and has only its request for b.
		press("ticket run --pool p --check 'test $DEV = 2 || { mkdir once && work plain; exit 127; }' -- grep SigIgn /proc/self/status >got\n")
		check := s.await("start").pid
		job := s.ancestor(check, "ticket")
		s.must(syscall.Kill(check, syscall.SIGKILL))
		s.awaitQueued()
		press(ctrlZ)
		s.awaitSuspended(job)
		press("fg\n")
		s.must(b.Release(s.Context()))
		press("ticket run k -- grep SigIgn /proc/self/status >want\n")
		s.awaitText("want", "\n")
		s.awaitFile("got", strings.TrimSpace(s.read("want")))
	})
}

func TestInspectShowsEachDeviceOfAPool(t *testing.T) {
	s := newPoolScene(t, "e DEV=5 out # smoke\nd DEV=4 out\n"+threeDevices)
	wantCode(t, s.command("ticket acquire --lease=30s d --note repair"), 0)
	wantCode(t, s.command("ticket acquire --lease=30s a --note alice"), 0)
	s.start("ticket run 'a b' --all -- true")
	s.awaitQueued()
	stdout, _ := wantCode(t, s.command("env DEV=1 ticket inspect --pool p"), 0)
	const want = `^KEY STATE HELD LEFT WAITERS HOLDER
e out - - 0 - # smoke
d out \d\S+ \d\S+ 0 repair
c free - - 0 -
b reserved - - 1 -
a held \d\S+ \d\S+ 1 alice
$`
	if !regexp.MustCompile(strings.ReplaceAll(want, " ", " +")).MatchString(stdout) {
		t.Errorf("it printed\n%s", stdout)
	}
	stdout, _ = wantCode(t, s.command("ticket inspect --pool p --json"), 0)
	var result struct{ Devices []json.RawMessage }
	s.must(json.Unmarshal([]byte(stdout), &result))
	const first = `{"key":"e","holders":0,"waiters":0,"holder":null,"state":"out","variables":{"DEV":"5"},"comment":"smoke"}`
	if len(result.Devices) != 5 || string(result.Devices[0]) != first || !strings.Contains(string(result.Devices[4]), `"note":"alice"`) {
		t.Errorf("it printed %s", stdout)
	}
}
