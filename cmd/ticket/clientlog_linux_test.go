package main

import (
	"bufio"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"ticketing/internal/api"
	"ticketing/server/servertest"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/rawclient"
	"ticketing/test/kit/require"
)

func TestAWaitWithOnlyAFollowersAddressSaysWhereTheLeaderIs(t *testing.T) {
	t.Parallel()
	members := servertest.Cluster(t, 3)
	leader := slices.IndexFunc(members.HTTPAddrs(), func(addr string) bool {
		status, _ := wantCode(t, ticket(t, nil, "status", "--json", "--http", addr), 0)
		var s api.Status
		return json.Unmarshal([]byte(status), &s) == nil && s.Role == "leader"
	})
	other, err := rawclient.Dial(members.Addrs()[leader], "") // a leader without clients would make way
	require.NoError(t, err)
	defer other.Close()
	cmd := ticket(t, &cluster.Server{Addr: members.Addrs()[(leader+1)%3]}, "run", "k", "--wait=forever", "--", "true")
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
