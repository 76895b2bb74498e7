package server

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"ticketing/consensus"
	"ticketing/internal/bootstrap"
	"ticketing/internal/dial"
	"ticketing/internal/memberlist"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// namedMachines returns three machines with names of their own. Their ports stay taken at 127.0.0.1, so that no other test gets
// them, and the names must lead to another loopback address.
func namedMachines(t *testing.T) bootstrap.Machines {
	freePort := func() int {
		ln := require.Value(net.Listen("tcp", "127.0.0.1:0"))
		t.Cleanup(func() { ln.Close() })
		return ln.Addr().(*net.TCPAddr).Port
	}
	var entries []string
	for _, host := range []string{"a.test", "b.test", "c.test"} {
		entries = append(entries, fmt.Sprintf("%s:%d,%[1]s:%[3]d", host, freePort(), freePort()))
	}
	return require.Value(bootstrap.ParseMachines(strings.Join(entries, " ")))
}

// namedMember configures one of the machines, whose lookups all go to lookup.
func namedMember(machines bootstrap.Machines, own bootstrap.Machine, lookup dial.Lookup) (Config, *bootstrap.Plan) {
	cfg := DefaultConfig()
	cfg.Own = own.Addresses
	cfg.Addresses = MemberAddresses(own.Addresses)
	cfg.IOLoops = 1
	cfg.Names = dial.NewNamesWith(lookup, slog.New(slog.DiscardHandler))
	return cfg, &bootstrap.Plan{Cluster: "prod", Machines: machines, Own: own, Store: consensus.StoreID{own.Name[0]}}
}

func startNamedInMemory(t *testing.T, cfg Config, plan *bootstrap.Plan) *MemoryMember {
	cfg.Memory = true
	cfg.MaxLease = time.Hour // so that no member gives its cluster up during a test
	m, err := StartInMemory(cfg, plan)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, m.Stop()) })
	return m
}

// hang is a lookup at a name server that is down. It ends with the test.
func hang(t *testing.T) error {
	<-t.Context().Done()
	return t.Context().Err()
}

// A founding opens all ports again, and makes every kind of connection between members.
func TestAClusterIsFoundedOnTheLastAnswersOfItsNameServer(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	faults := map[string]func(t *testing.T, isOwnName bool) error{
		"lookups hang": func(t *testing.T, _ bool) error { return hang(t) },
		"lookups fail, and a machine's own name is gone": func(_ *testing.T, isOwnName bool) error {
			return &net.DNSError{Err: "planted", IsNotFound: isOwnName}
		},
	}
	founders := map[string]func(*testing.T, []Config, []*bootstrap.Plan){"in memory": foundInMemory, "on disk": foundOnDisk}
	var running sync.WaitGroup // not t.Parallel, whose limit would make them wait for each other's timers
	defer running.Wait()
	cases := 0
	for faultName, fault := range faults {
		for mode, found := range founders {
			cases++
			ip := fmt.Sprint("127.0.78.", cases)
			running.Go(func() {
				t.Run(mode+", "+faultName, func(t *testing.T) {
					var configs []Config
					var plans []*bootstrap.Plan
					machines := namedMachines(t)
					for _, own := range machines {
						var answered sync.Map
						cfg, plan := namedMember(machines, own, func(_ context.Context, host string) ([]string, error) {
							if _, again := answered.LoadOrStore(host, true); again {
								return nil, fault(t, strings.HasPrefix(own.Peer, host))
							}
							return []string{ip}, nil
						})
						configs = append(configs, cfg)
						plans = append(plans, plan)
					}
					found(t, configs, plans)
				})
			})
		}
	}
}

func foundInMemory(t *testing.T, configs []Config, plans []*bootstrap.Plan) {
	var members []*MemoryMember
	for i, cfg := range configs {
		members = append(members, startNamedInMemory(t, cfg, plans[i]))
	}
	for _, m := range members {
		require.Eventually(t, "a member is ready", func() bool { return m.Ready(t.Context()) == nil })
	}
}

func foundOnDisk(t *testing.T, configs []Config, plans []*bootstrap.Plan) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	servers := make([]*Server, len(configs))
	var starting sync.WaitGroup
	for i, cfg := range configs {
		cfg.DataDir = t.TempDir()
		starting.Go(func() {
			var err error
			if servers[i], err = applyAndStart(ctx, cfg, plans[i]); err != nil {
				t.Error(err)
				return
			}
			t.Cleanup(func() { require.NoError(t, servers[i].Stop()) })
		})
	}
	starting.Wait()
	if t.Failed() {
		return
	}
	for _, s := range servers {
		require.Eventually(t, "a member is ready", func() bool { return s.Ready(ctx) == nil })
	}
}

func applyAndStart(ctx context.Context, cfg Config, plan *bootstrap.Plan) (s *Server, err error) {
	if err := Apply(ctx, cfg, plan, func() []string { return nil }, func(string) {}); err != nil {
		return nil, err
	}
	if cfg.Member, err = memberlist.Read(cfg.FS, cfg.DataDir, plan.Cluster); err != nil {
		return nil, err
	}
	if cfg.Listed, err = cfg.Member.Latest(cfg.FS, cfg.DataDir); err != nil {
		return nil, err
	}
	return Start(cfg)
}

func TestAWaitingMachineBlamesTheLookupAndNotItsPeer(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	machines := namedMachines(t)
	cfg, plan := namedMember(machines, machines[0], func(_ context.Context, host string) ([]string, error) {
		if host != "a.test" {
			return nil, hang(t)
		}
		return []string{"127.0.78.9"}, nil
	})
	var blamed atomic.Bool
	cfg.Waiting = func(reason string) {
		blamed.Store(strings.Contains(reason, "lookup b.test: no answer from the name server"))
	}
	startNamedInMemory(t, cfg, plan)
	require.Eventually(t, "the reason names the lookup", blamed.Load)
}
