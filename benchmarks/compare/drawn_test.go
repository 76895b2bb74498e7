package main

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"ticketing/benchmarks/clients/go/group"
)

const testSeeds = 500

func TestASeedAlwaysDrawsTheSameLoads(t *testing.T) {
	if !reflect.DeepEqual(drawScenarios(7), drawScenarios(7)) {
		t.Error("one seed has drawn different loads")
	}
	if reflect.DeepEqual(drawScenarios(7), drawScenarios(8)) {
		t.Error("two seeds have drawn the same loads")
	}
}

func hasGroup(is func(group.Group) bool) func(scenario) bool {
	return func(s scenario) bool { return slices.ContainsFunc(s.groups, is) }
}

func TestEachSeedDrawsEveryIngredient(t *testing.T) {
	ingredients := map[string]func(scenario) bool{
		"fixed leases":   hasGroup(func(g group.Group) bool { return g.Kind == group.Holders && !g.Renewed }),
		"a large holder": hasGroup(func(g group.Group) bool { return g.Renewed && g.Size() > 10_000 }),
		"a short lease":  hasGroup(func(g group.Group) bool { return g.Renewed && g.Lease <= 10*time.Second }),
		"hot keys":       hasGroup(func(g group.Group) bool { return g.HotKeys > 0 && g.Size() > g.HotKeys }),
		"a job":          hasGroup(func(g group.Group) bool { return g.Kind == group.Job }),
		"quotas":         func(s scenario) bool { return len(s.quotas) > 0 },
		"a far member":   func(s scenario) bool { return s.farMember > 0 },
		"stalls":         func(s scenario) bool { return s.stalls.length > 0 },
		"a restart":      func(s scenario) bool { return s.event == restartLeader },
	}
	for seed := range uint64(testSeeds) {
		drawn := drawScenarios(seed)
		for name, has := range ingredients {
			if !slices.ContainsFunc(drawn, has) {
				t.Errorf("seed %d draws no load with %s", seed, name)
			}
		}
	}
}

func TestDrawnLoadsComeCloseToTheSizesOfTheManualAndStayWithin(t *testing.T) {
	var mostClients, mostKeys int
	for seed := range uint64(testSeeds) {
		for _, s := range drawScenarios(seed) {
			var clients, keys int
			for _, g := range s.groups {
				clients += g.Clients
				keys += g.Size()
			}
			mostClients = max(mostClients, clients)
			mostKeys = max(mostKeys, keys)
			if s.electionTimeout < 5*s.farMember || s.electionTimeout <= 2*s.stalls.length {
				t.Errorf("seed %d: the election timeout is too short for %s", seed, s)
			}
		}
	}
	if mostClients < 4000 || mostClients > 5000 {
		t.Errorf("the largest load has %d clients", mostClients)
	}
	if mostKeys < 900_000 || mostKeys > 1_000_000 {
		t.Errorf("the largest load has %d keys", mostKeys)
	}
}

func TestALeaseMustHaveRoomForTheRenewalsOfItsName(t *testing.T) {
	holders := func(secretName string, locks int, lease time.Duration) group.Group {
		return group.Group{Kind: group.Holders, SecretName: secretName, Clients: 1, PerClient: locks, Lease: lease, Renewed: true}
	}
	large := holders(firstName, 250_000, 30*time.Second)
	for name, c := range map[string]struct {
		scenario scenario
		within   bool
	}{
		"many long leases":                  {scenario{groups: []group.Group{large}}, true},
		"a short lease under the same name": {scenario{groups: []group.Group{large, holders(firstName, 5, 3*time.Second)}}, false},
		"a short lease under another name":  {scenario{groups: []group.Group{large, holders(secondName, 5, 3*time.Second)}}, true},
		"a short lease and a far member":    {scenario{groups: []group.Group{holders(firstName, 5, 3*time.Second)}, farMember: 100 * time.Millisecond}, false},
	} {
		if got := c.scenario.isWithinSizing(); got != c.within {
			t.Errorf("%s: within the sizes: %v", name, got)
		}
	}
}

func TestALeaseMustHaveRoomForAllClientsToReconnect(t *testing.T) {
	holders := func(clients int, lease time.Duration) group.Group {
		return group.Group{Kind: group.Holders, SecretName: firstName, Clients: clients, PerClient: 1, Lease: lease, Renewed: true}
	}
	short, long := 7*time.Second, 30*time.Second
	for name, c := range map[string]struct {
		scenario scenario
		within   bool
	}{
		"no restart":                    {scenario{groups: []group.Group{holders(4000, short)}}, true},
		"few clients":                   {scenario{event: restartLeader, groups: []group.Group{holders(1000, short)}}, true},
		"a long lease":                  {scenario{event: restartLeader, groups: []group.Group{holders(4000, long)}}, true},
		"many clients":                  {scenario{event: restartLeader, groups: []group.Group{holders(4000, short)}}, false},
		"many clients in another group": {scenario{event: restartLeader, groups: []group.Group{holders(1, short), holders(4000, long)}}, false},
	} {
		if got := c.scenario.isWithinSizing(); got != c.within {
			t.Errorf("%s: within the sizes: %v", name, got)
		}
	}
}

// Otherwise a load could pass although locks were no longer renewed, or fail through its own fault.
func TestEachLoadCanShowALossAndCausesNone(t *testing.T) {
	all := slices.Clone(fixedScenarios)
	for seed := range uint64(testSeeds) {
		all = append(all, drawScenarios(seed)...)
	}
	for _, s := range all {
		sizes := map[string]int{}
		for _, g := range s.groups {
			sizes[g.SecretName] += g.Size()
			if g.Size() == 0 {
				t.Errorf("%s is empty in %s", g.Name, s)
			}
			if s.maxLeaseInMemory > 0 && g.Lease > s.maxLeaseInMemory {
				t.Errorf("the lease of %s would be refused in %s", g.Name, s)
			}
			endsInTime := eventDelay+g.Lease < s.length
			if g.Kind == group.Holders && g.Renewed != endsInTime {
				t.Errorf("the lease of %s does not suit %s", g.Name, s)
			}
		}
		for name, q := range s.quotas {
			if refuses := q.keys < sizes[name]; refuses != (name == limitedName) {
				t.Errorf("the quota of %s is wrong in %s", name, s)
			}
		}
	}
}
