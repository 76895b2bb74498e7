package main

import (
	"strings"
	"testing"

	"ticketing/cmd/ticket/internal/exit"
	"ticketing/server/servertest"
	"ticketing/test/kit/cluster"
)

func TestALockByIDOutlastsItsProcessAndItsLeader(t *testing.T) {
	t.Parallel()
	members := servertest.Cluster(t, 3)
	s := &cluster.Server{Addr: strings.Join(members.Addrs(), ",")}
	token, _ := wantCode(t, ticket(t, s, "acquire", "staging", "--holder-id=pr-12", "--lease=1h"), 0)
	members.StopLeader(t)
	wantCode(t, ticket(t, s, "acquire", "--lease=30s", "staging", "-n"), exit.NotAcquired)
	if renewed, _ := wantCode(t, ticket(t, s, "renew", "staging", "--holder-id=pr-12", "--lease=1h"), 0); renewed != strings.TrimSpace(token)+" staging\n" {
		t.Errorf("acquire printed %q, and renew %q", token, renewed)
	}
	wantCode(t, ticket(t, s, "release", "staging", "--holder-id=pr-12"), 0)
	wantCode(t, ticket(t, s, "acquire", "--lease=30s", "staging", "-n"), 0)
}
