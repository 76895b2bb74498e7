package server

import (
	"context"
	"net"
	"strings"
	"testing"

	"ticketing/consensus"
	"ticketing/internal/api"
	"ticketing/internal/bootstrap"
	"ticketing/proto/peer"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// startTwoOfThree returns once the first two of three machines are a cluster in memory. Their names lead to ip.
func startTwoOfThree(t *testing.T, ip string) (machines bootstrap.Machines, members []*MemoryMember) {
	machines = namedMachines(t)
	for _, own := range machines[:2] {
		members = append(members, startAt(t, ip, machines, own))
	}
	awaitStatus(t, members[0], "the cluster is founded", func(s *api.Status) bool { return s.Ready })
	return machines, members
}

func startAt(t *testing.T, ip string, machines bootstrap.Machines, own bootstrap.Machine) *MemoryMember {
	cfg, plan := namedMember(machines, own, func(context.Context, string) ([]string, error) { return []string{ip}, nil })
	return startNamedInMemory(t, cfg, plan)
}

func awaitStatus(t *testing.T, m *MemoryMember, what string, holds func(*api.Status) bool) {
	t.Helper()
	require.Eventually(t, what, func() bool {
		s, err := m.Status(t.Context())
		return err == nil && holds(&s)
	})
}

// A forgotten member that has a leader, or a store, asks no questions. It only dials.
func TestAMemberInMemoryReportsWhoDialsItWithOtherSettings(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	_, members := startTwoOfThree(t, "127.0.78.10")
	m := members[0]
	if s := require.Value(m.Status(t.Context())); s.Memory.OtherSettingsAt != "" {
		t.Errorf("a healthy cluster reports other settings at %s", s.Memory.OtherSettingsAt)
	}
	forgotten := peer.Identity{Cluster: "prod", Node: 5, Store: consensus.StoreID{5}, Config: [32]byte{5}}
	awaitStatus(t, m, "the forgotten member is reported", func(s *api.Status) bool {
		nc := require.Value(net.Dial("tcp", m.cfg.Names.ForListener(m.cfg.Addresses.Peer)))
		defer nc.Close()
		if _, err := peer.ClientHandshake(nc, forgotten, 1); err == nil {
			t.Fatal("a member with other settings is accepted")
		}
		return s.Memory.OtherSettingsAt != ""
	})
}

func TestARestartedMemberInMemoryIsShownAsWaitingAndADeadOneIsNot(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	const ip = "127.0.78.11"
	machines, members := startTwoOfThree(t, ip)
	require.NoError(t, members[1].Stop())
	startAt(t, ip, machines, machines[1])
	awaitStatus(t, members[0], "the restarted member is shown as waiting", func(s *api.Status) bool {
		restarted, dead := s.Member(2), s.Member(3)
		return restarted.Applicant && !strings.Contains(restarted.DialError, "store") && !dead.Applicant
	})
}
