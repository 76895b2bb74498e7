package server

import (
	"time"

	"ticketing/consensus"
	"ticketing/lock"
)

// GrantAfterMax is the longest waiting period. It covers the longest lease that a client can ask for.
const GrantAfterMax = 50 * 24 * time.Hour

// OwnWaitingPeriod returns the waiting period that this server's flags ask for.
func (c *Config) OwnWaitingPeriod() time.Duration { return max(c.GrantAfter, c.MaxLease) }

// waitingPeriod returns for how long nothing is to be granted if this node begins the log.
func (c *Config) waitingPeriod(recovered consensus.Recovered) lock.Time {
	length := c.OwnWaitingPeriod()
	if c.Member != nil {
		length = max(length, c.Member.GrantAfter)
	}
	switch joined := c.Member != nil && (c.Member.Join || c.Member.Slot > 0); {
	case length == 0, c.inMemory != nil: // its founders have agreed on one
	case isEmpty(recovered) && !joined:
		c.Log.Warn("the log is new, so nothing is granted until old leases must have ended", "grant_after", length)
	case c.GrantAfter != 0:
		c.Log.Info("--grant-after begins no waiting period, because the log is not new")
	}
	return lock.Time(length)
}
