package loop

import "time"

// fullMemory is how long a server counts as full after a newcomer has found no free slot. While clients come and go,
// a slot is free at many moments although most newcomers are refused. Our clients dial again well within this time.
const fullMemory = 10 * time.Second

// ConnsUsed returns how many of the slots that ConnsMax allows are taken. The HTTP gateways and the reserve
// take none. Any goroutine.
func (s *Server) ConnsUsed() int { return int(s.gate.conns.Load()) }

// Full reports whether no slot is free, or a newcomer has found none in the last fullMemory. Any goroutine.
func (s *Server) Full() bool {
	return s.ConnsUsed() >= s.ConnsMax() || uint64(s.cfg.Clock()) < s.gate.fullUntil.Load()
}

// noteFull records that a newcomer has found no free slot. Any goroutine.
func (s *Server) noteFull() { s.gate.fullUntil.Store(uint64(after(s.cfg.Clock(), fullMemory))) }
