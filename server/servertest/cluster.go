package servertest

import (
	"errors"
	"fmt"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ticketing/internal/memberlist"
	"ticketing/server"
)

const (
	clusterName = "servertest"
	// startTries bounds the attempts to start a cluster on ports that nobody else takes first.
	startTries = 10
)

// Cluster starts a cluster of 3 or 5 members. It returns when one of them leads and all the
// others follow it.
func Cluster(t testing.TB, members int) *Servers {
	t.Helper()
	return newCluster(t, members, startOnDisk)
}

// newCluster calls start with the value of --address for each member.
func newCluster(t testing.TB, members int, start func(addresses []string) (*Servers, error)) *Servers {
	t.Helper()
	if members != 3 && members != 5 {
		t.Fatalf("servertest: a cluster has 3 or 5 members, not %d; for a standalone server, use Start", members)
	}
	// Members must know each other's ports before they start. So the ports are free for a
	// moment after they were chosen, and another process may take one.
	s, err := onFreePorts(members, start)
	for try := 1; try < startTries && errors.Is(err, syscall.EADDRINUSE); try++ {
		s, err = onFreePorts(members, start)
	}
	if err != nil {
		t.Fatalf("servertest: start a cluster: %v", err)
	}
	s.adopt(t)
	return s
}

func onFreePorts(members int, start func(addresses []string) (*Servers, error)) (*Servers, error) {
	free, err := freeAddrs(3 * members)
	if err != nil {
		return nil, err
	}
	var addresses []string
	for i := range members {
		addresses = append(addresses, fmt.Sprintf("%s,%s,http=%s", free[3*i], free[3*i+1], free[3*i+2]))
	}
	return start(addresses)
}

func startOnDisk(addresses []string) (*Servers, error) {
	var entries []string
	for i, address := range addresses {
		entries = append(entries, fmt.Sprintf("%d=%s", i+1, address))
	}
	s := new(Servers)
	for i := range entries {
		if err := s.addMember(i+1, entries); err != nil {
			return nil, errors.Join(err, s.stop())
		}
	}
	return s, nil
}

// addMember does what "ticketd init" and "ticketd serve" do, on a file system in memory.
func (s *Servers) addMember(number int, entries []string) error {
	list, err := memberlist.New(clusterName, number, false, entries)
	if err != nil {
		return err
	}
	cfg := config()
	cfg.Member, cfg.Addresses = list, server.MemberAddresses(list.Own().Addresses)
	cfg.FS, cfg.DataDir = vfs.NewMem(), "/store"
	if err := list.CreateStore(cfg.FS, cfg.DataDir); err != nil {
		return err
	}
	return s.add(cfg)
}
