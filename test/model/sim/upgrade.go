package sim

import (
	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node"
)

// installProgram chooses the program for the next process of h. In a run with an upgrade,
// each start may install the new program or roll it back, until the cluster switches.
func (h *host) installProgram(cfg *node.Config) {
	sim := h.sim
	if sim.params.UpgradeDelay != 0 {
		cfg.Upgrade = node.UpgradeConfig{
			From: sim.params.OldRules, Delay: consensus.MonotonicTime(sim.params.UpgradeDelay), Stay: sim.params.StayOnOldRules,
		}
		if sim.faulty && !sim.checks.rules.written && (sim.now < sim.params.NewProgramAt || sim.hostRand.chance(0.4)) {
			cfg.Settings.Version = sim.params.OldRules
		}
	}
	h.program = node.Program{Rules: cfg.Settings.Version, Stay: cfg.Upgrade.Stay}
	sim.checks.rules.started(h)
}

// commandsOf decodes the payload of an entry. An upgrade has no commands.
func commandsOf(payload []byte) ([]lock.Command, error) {
	if _, ok := lock.DecodeUpgrade(payload); ok {
		return nil, nil
	}
	return lock.Decode(payload)
}
