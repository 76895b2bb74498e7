package main

import (
	"bufio"
	"strings"
	"testing"

	"ticketing/test/kit/cluster"
)

func TestAWaitWithOnlyAFollowersAddressSaysWhereTheLeaderIs(t *testing.T) {
	t.Parallel()
	s := stageWithLeaderOne(t, refusingRelays)
	cmd := ticket(t, &cluster.Server{Addr: s.lockAddrs()[1]}, "run", "k", "--wait=forever", "--", "true")
	stderr, err := cmd.StderrPipe()
	if err != nil || cmd.Start() != nil {
		t.Fatal("cannot start ticket: ", err)
	}
	defer cmd.Wait()
	defer cmd.Process.Kill()
	for lines := bufio.NewScanner(stderr); !strings.Contains(lines.Text(), "not among this client's addresses"); {
		if !lines.Scan() {
			t.Fatal("ticket has waited in silence")
		}
	}
}
