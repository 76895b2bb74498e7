package planted_test

import (
	"testing"

	"ticketing/proto"
	"ticketing/test/cluster"
	"ticketing/test/rawclient"
)

// With the tag canary this bug lets any token release a lock; jepsen/ground tests that.
func TestAnOrdinaryBuildIgnoresPlantedBugs(t *testing.T) {
	s := cluster.StartServer(t, cluster.Command{
		Program: cluster.Build(t, "ticketing/cmd/ticketd"),
		Args:    []string{"--memory"},
		Env:     []string{"TICKETD_BUG=release-by-any-token"},
	}.Standalone())
	c, err := rawclient.Dial(s.Addr, "")
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	grant, err := c.Ask(proto.AppendAcquire(nil, 0, 3600, 1, []byte("k")))
	if err != nil || grant.Op != proto.ReplyAcquired {
		t.Fatalf("acquire: %v, %v", grant, err)
	}
	if got, err := c.Ask(proto.AppendRelease(nil, grant.Token+1, []byte("k"))); err != nil || got.Op != proto.ReplyNotHeld {
		t.Errorf("release with a wrong token: %v, %v", got, err)
	}
}
