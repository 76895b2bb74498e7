package server

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"ticketing/internal/portmarks"
	"ticketing/internal/sleep"
	"ticketing/lock"
	"ticketing/node/waitingperiod"
)

// marks are what a server has found of the ones before it on this machine, and what it leaves for the next.
// They are zero without Config.Marks.
type marks struct {
	use        portmarks.Use
	areUnused  bool
	isReplaced bool

	traces portmarks.Traces
	keeper *portmarks.Keeper // nil until the server listens
}

// clientPorts resolves the addresses for clients, those for locks first. It leaves out port 0: no client can be
// waiting for a port that the system picks.
func (c *Config) clientPorts(at Addresses) (ports []netip.AddrPort) {
	for _, address := range []string{at.Listen, at.TLS, at.Wire3, at.Wire3TLS, at.HTTP, at.HTTPS} {
		if a, err := net.ResolveTCPAddr("tcp", c.Names.ForListener(address)); err == nil && a.Port != 0 {
			if a.IP == nil {
				a.IP = net.IPv4zero
			}
			ports = append(ports, netip.AddrPortFrom(a.AddrPort().Addr().Unmap(), uint16(a.Port)))
		}
	}
	return ports
}

// readMarks must be called before any port or the store is opened.
func readMarks(c *Config) (m marks) {
	if c.Marks == "" {
		return m
	}
	ports := c.clientPorts(c.Addresses)
	m.use = c.Marks.Look(ports)
	missing := m.use.Missing
	if c.Member != nil { // it has answered probes there while it waited for the others
		web := c.clientPorts(Addresses{HTTP: c.Addresses.HTTP, HTTPS: c.Addresses.HTTPS})
		missing = slices.DeleteFunc(slices.Clone(missing), func(at netip.AddrPort) bool { return slices.Contains(web, at) })
	} else if len(ports) > 0 && !c.Memory {
		m.isReplaced = c.Marks.ShowsReplaced(ports[0], c.DataDir, max(c.GrantAfter, c.MaxLease))
	}
	m.areUnused = c.IsLocal && !m.use.IsUnknown && m.use.Latest.IsZero() && !portmarks.KernelRemembers(missing)
	m.traces = portmarks.Trace(ports)
	return m
}

// judge returns what the marks show about a store. stopped is its storage.Store.Stopped.
func (m *marks) judge(c *Config, stopped time.Time) (ports waitingperiod.Ports, isReplaced bool) {
	hasStopped := !stopped.IsZero()
	switch {
	case m.areUnused:
		return waitingperiod.PortsUnused, false
	case hasStopped && m.use.Latest.After(stopped):
		return waitingperiod.PortsUnknown, true
	case hasStopped && m.use.Latest.Equal(stopped) && c.IsLocal && !m.use.IsUnknown && m.use.Missing == nil:
		return waitingperiod.PortsOwn, false
	}
	return waitingperiod.PortsUnknown, m.isReplaced
}

// keepMarks must be called once the server listens.
func (s *Server) keepMarks(ctx context.Context) {
	c, m := &s.cfg, &s.marks
	if c.Marks != "" {
		switch ports := c.clientPorts(s.Addresses()); {
		case c.Member != nil:
			m.keeper = c.Marks.Keep(ports)
		case c.Memory:
			m.keeper = c.Marks.KeepStandalone(ports, "")
		default:
			m.keeper = c.Marks.KeepStandalone(ports, c.DataDir)
		}
		s.refreshMarks()
		s.jobs.Go(func() {
			for sleep.For(ctx, portmarks.Interval) {
				s.refreshMarks()
			}
		})
	}
	// Only now, since until the marks are fresh, another server could have granted locks without any wait.
	if store := s.replica.store; store != nil && !store.Stopped().IsZero() {
		if err := store.SetStopped(time.Time{}); err != nil {
			c.Log.Error("could not record the start, so a restart after a crash may wait", "error", err)
		}
	}
}

func (s *Server) refreshMarks() {
	if err := s.marks.keeper.Refresh(); err != nil {
		s.cfg.Log.Debug("could not mark this server's ports as used", "error", err)
	}
}

// leaveMarks must be called once the loop and the jobs have ended, and before the store is closed.
func (s *Server) leaveMarks() {
	m := &s.marks
	defer m.traces.Close()
	switch {
	case m.keeper == nil: // it has not started
		m.traces.Erase()
	case s.recordStop() && s.replica.node.HoldsNothing():
		m.traces.Erase()
		if err := m.keeper.TakeBack(); err != nil {
			s.cfg.Log.Debug("could not mark this server's ports as unused", "error", err)
		}
	}
}

// recordStop reports whether the next server at these ports may grant at once, as far as this one is concerned. A store
// must then be able to find out about that server, however soon it comes back.
func (s *Server) recordStop() bool {
	r := s.replica
	switch {
	case !s.cfg.IsLocal || s.cfg.Member != nil || s.loop.Err() != nil:
		return false
	case r.store == nil:
		return true
	}
	last := s.marks.keeper.Latest()
	return r.node.Rules().Active >= lock.WaitVersion && !last.IsZero() && r.store.SetStopped(last) == nil
}
