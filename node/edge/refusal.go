package edge

import (
	"math"

	"ticketing/lock"
	"ticketing/node/exchange"
	"ticketing/proto"
)

// Only an X frame of wire 2 asks why it was refused, so these answers need no Codec.

var obstacles = [...]proto.Obstacle{
	lock.RefusedHeld:     proto.ObstacleHeld,
	lock.RefusedDone:     proto.ObstacleDone,
	lock.RefusedReserved: proto.ObstacleReserved,

	lock.RefusedWaitingPeriod: proto.ObstacleWaitingPeriod,
}

// routeRefusal tells a client what was in the way of its acquire, whose first key is given. A
// client that has lost the right to that obstacle during its wait learns nothing about it.
func (e *Edge) routeRefusal(a *exchange.Answer, firstKey []byte, why *lock.Refusal) {
	c := e.find(a.Conn)
	if c == nil {
		return
	}
	c.inflight -= int(a.Keys)
	key := []byte(why.Key)
	if c.client.Rights != nil && !c.client.Rights.MayWrite(key) {
		e.respondDenied(c, a.ID, firstKey)
		return
	}
	e.countAnswer(c, a.ID, true)
	const millisecond lock.Time = 1e6
	c.out = proto.AppendRefused(c.out, a.ID, key, &proto.Refusal{
		Obstacle: obstacles[why.Reason], Holders: uint32(why.Holders),
		HeldMillis: uint64(why.Held / millisecond), RemainingMillis: uint32(min(why.Remaining/millisecond, math.MaxUint32)),
		Address: []byte(why.Address), Note: []byte(why.Note),
	})
	e.markDirty(c)
}

func (e *Edge) respondDenied(c *Conn, id uint64, firstKey []byte) {
	e.countAnswer(c, id, true)
	c.out = proto.AppendRefused(c.out, id, firstKey, &proto.Refusal{Obstacle: proto.ObstacleDenied})
	e.markDirty(c)
}
