package sim

import (
	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node"
)

func drawSwitchAtOnce(_ rng, p *Params) {
	p.SwitchAtOnce = p.UpgradeDelay != 0 && !p.StayOnOldRules && p.OldRules < lock.OldestLedVersion
}

// installProgram chooses the program for the next process of h. In a run with an upgrade, each start may
// install the new program or roll it back, for as long as the old one knows all rules that have been written.
func (h *host) installProgram(cfg *node.Config) {
	sim, p := h.sim, &h.sim.params
	if p.UpgradeDelay != 0 {
		cfg.Upgrade = node.UpgradeConfig{From: p.OldRules, Delay: consensus.MonotonicTime(p.UpgradeDelay), Stay: p.StayOnOldRules}
		mayRollBack := p.SwitchAtOnce || !sim.checks.rules.written
		isOld := sim.faulty && mayRollBack && (sim.now < p.NewProgramAt || sim.hostRand.chance(0.4))
		switch {
		case p.SwitchAtOnce && isOld:
			cfg.Upgrade.Stay = true
		case p.SwitchAtOnce:
			cfg.Upgrade.From = lock.OldestLedVersion
		case isOld:
			cfg.Settings.Version = p.OldRules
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
