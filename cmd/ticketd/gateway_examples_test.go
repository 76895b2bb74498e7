package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"ticketing/test/kit/need"
)

func TestTheHTTPExamplesSitOutAWaitingPeriodOrNameIt(t *testing.T) {
	t.Parallel()
	need.Program(t, "curl")
	need.Program(t, "jq")
	for program, file := range map[string]string{"sh": "lock.sh", "ruby": "lock.rb", "php": "lock.php"} {
		t.Run(program, func(t *testing.T) {
			t.Parallel()
			need.Program(t, program)
			run := func(period, wait string) (string, error) {
				s := serve(t, "--memory", "--grant-after", period)
				cmd := exec.CommandContext(t.Context(), program, "../../docs/examples/"+file, "http://"+s.HTTP)
				cmd.Env, cmd.Stdin = append(os.Environ(), "LEASE=60", "WAIT="+wait), strings.NewReader("1\n")
				said, err := cmd.CombinedOutput()
				return string(said), err
			}
			if said, err := run("1h", "0"); err == nil || !strings.Contains(said, `not acquired: {"error":"unavailable"`) || !strings.Contains(said, "waiting period") {
				t.Errorf("without a wait: %v, %s", err, said)
			}
			if said, err := run("1s", "60"); err != nil || !strings.Contains(said, "1 under token") {
				t.Errorf("with a wait: %v, %s", err, said)
			}
		})
	}
}
