package sim

import (
	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node"
)

func drawSwitchAtOnce(_ rng, p *Params) {
	p.SwitchAtOnce = p.UpgradeDelay != 0 && !p.StayOnOldRules && p.OldRules < lock.OldestLedVersion
}

// oldProgramKnows returns the newest rules that the old program knows.
func (p *Params) oldProgramKnows() uint32 {
	if p.SwitchAtOnce {
		return lock.OldestLedVersion
	}
	return p.OldRules
}

// installProgram chooses the program for the next process of h. In a run with an upgrade, each start may
// install the new program or roll it back, for as long as the old one knows all rules that have been written.
func (h *host) installProgram(cfg *node.Config) {
	sim, p := h.sim, &h.sim.params
	if p.UpgradeDelay != 0 {
		cfg.Upgrade = node.UpgradeConfig{From: p.OldRules, Delay: consensus.MonotonicTime(p.UpgradeDelay), Stay: p.StayOnOldRules}
		mayBeOld := sim.faulty && !sim.checks.rules.written && (p.RollbacksUntil == 0 || sim.now < p.RollbacksUntil)
		isOld := mayBeOld && (sim.now < p.NewProgramAt || sim.hostRand.chance(0.4))
		if isOld {
			cfg.Settings.Version = p.oldProgramKnows()
		}
		if p.SwitchAtOnce && isOld {
			cfg.Upgrade.Stay = true
		} else if p.SwitchAtOnce {
			cfg.Upgrade.From = lock.OldestLedVersion
		}
	}
	h.program = node.Program{Rules: cfg.Settings.Version, Stay: cfg.Upgrade.Stay}
	sim.checks.rules.started(h)
}

// completeUpgrade restarts the members that still run the old program.
func (sim *Simulation) completeUpgrade() {
	for i, h := range sim.hosts {
		if h.program.Rules < lock.Version {
			sim.after(Time(i)*second/2, func() { sim.down(h, second/4, h.stop) })
		}
	}
}

// commandsOf decodes the payload of an entry. An upgrade has no commands.
func commandsOf(payload []byte) ([]lock.Command, error) {
	if _, ok := lock.DecodeUpgrade(payload); ok {
		return nil, nil
	}
	return lock.Decode(payload)
}
