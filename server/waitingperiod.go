package server

import (
	"context"
	"time"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/storage"
)

const (
	// GrantAfterDefault is the clients' default lease.
	GrantAfterDefault = 30 * time.Second
	// GrantAfterMax is the longest waiting period. It covers the longest lease that a client can ask for.
	GrantAfterMax = 50 * 24 * time.Hour
)

// OwnWaitingPeriod returns the waiting period that this server's flags ask for.
func (c *Config) OwnWaitingPeriod() time.Duration {
	if c.NothingHeld {
		return c.MaxLease
	}
	return max(c.GrantAfter, c.MaxLease)
}

// newLogPeriod returns the waiting period that this server wants for a log that it begins.
func (c *Config) newLogPeriod() time.Duration {
	switch m := c.Member; {
	case m == nil:
		return c.OwnWaitingPeriod()
	case c.GrantAfterIsDefault && m.First().Generation > 0: // "ticketd recover" was told the longest lease
		return m.GrantAfter
	default:
		return max(c.OwnWaitingPeriod(), m.GrantAfter)
	}
}

// waitingPeriod returns for how long nothing is to be granted if this node begins the log.
func (c *Config) waitingPeriod(recovered consensus.Recovered) lock.Time {
	length := c.newLogPeriod()
	joined := c.Member != nil && (c.Member.Join || c.Member.Slot > 0)
	if length > 0 && isEmpty(recovered) && !joined && c.inMemory == nil { // founders in memory have agreed on one
		log := c.Log.With("grant_after", length)
		if c.GrantAfterIsDefault && length == c.GrantAfter {
			log = log.With("hint", "where nothing can be held, --grant-after 0 at the first start skips this")
		}
		log.Warn("the log is new, so nothing is granted until old leases must have ended")
	}
	return lock.Time(length)
}

// holdBack returns for how long this node must grant nothing, because its store may have forgotten locks.
func (c *Config) holdBack(doubt storage.Doubt, recovered consensus.Recovered) time.Duration {
	length, why := c.OwnWaitingPeriod(), "the store is a copy, which may be an old one"
	switch {
	case doubt == storage.NoDoubt, c.NothingHeld, length == 0:
		return 0
	case doubt == storage.Copied:
	case doubt == storage.Overtaken:
		why = "a server without this store has just used this address"
	case c.Member != nil && !c.isSoleVoter(recovered): // the others have the record
		return 0
	default: // a power cut looks the same, and must not cost a period of days
		length, why = min(length, GrantAfterDefault), "the store's last record was broken"
	}
	c.Log.Warn(why+", so this server grants nothing until old leases must have ended", "grant_after", length,
		"hint", "if the store has every lock that is held, a restart with --grant-after 0 skips this")
	return length
}

// endDoubt lets the next start do without a hold-back, once this one's is over.
func (s *Server) endDoubt(ctx context.Context) {
	r := s.replica
	select {
	case <-r.holdBackEnded:
	case <-ctx.Done():
	}
	select {
	case <-r.holdBackEnded: // also if both have happened
		if err := r.store.SetDoubt(storage.NoDoubt); err != nil {
			s.cfg.Log.Error("could not record the end of the waiting period, so the next start waits again", "error", err)
		}
	default:
	}
}
