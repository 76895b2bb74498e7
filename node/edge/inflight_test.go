package edge

import (
	"testing"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node/exchange"
	"ticketing/proto"
	"ticketing/proto/wire3"
)

const inflightMax = 8

var (
	probeFrame  = proto.AppendRelease(nil, proto.ProbeToken, []byte("k"))
	waiterFrame = proto.AppendAcquireExtended(nil, &proto.Request{WaitMillis: 9000, LeaseMillis: 1000, Limit: 1, Keys: []byte("k")})
	allFrames   = V2{Extended: true, Detailed: true, Jobs: true, Stamps: true, Relays: true}
)

// limitedConn is a connection of a leader whose --max-inflight is inflightMax.
type limitedConn struct {
	*Conn
	edge *Edge
}

func openLimited(codec Codec) limitedConn {
	e := New(0)
	e.Deliver(&exchange.Delivery{View: &exchange.View{Ballot: consensus.Ballot{Round: 1, Node: 1}, MaxInflight: inflightMax}})
	return limitedConn{e.Open(codec, Client{}), e}
}

func (c limitedConn) send(frame []byte, times int) {
	for range times {
		c.edge.Receive(c.Conn, frame)
	}
}

func (c limitedConn) answer(result lock.Result, token uint64) {
	var d exchange.Delivery
	d.Add(&lock.Outcome{Conn: c.id, Result: result, Token: token, Key: []byte("k"), Keys: 1})
	c.edge.Deliver(&d)
}

// places returns how many more acquires are admitted.
func (c limitedConn) places(acquire []byte) int {
	before := c.Inflight()
	c.send(acquire, 2*inflightMax)
	return c.Inflight() - before
}

func TestProbesCostOnlyThirdPartyClientsAPlace(t *testing.T) {
	key := []byte("k")
	request := &proto.Request{WaitMillis: 9000, LeaseMillis: 1000, Limit: 1, Take: 1, Keys: key}
	stamped := *request
	stamped.Stamp = 1
	for name, trial := range map[string]struct {
		codec          Codec
		probe, acquire []byte
		want           int
	}{
		"Q":       {allFrames, probeFrame, waiterFrame, inflightMax},
		"X":       {allFrames, probeFrame, proto.AppendAcquireDetailed(nil, request), inflightMax},
		"S":       {allFrames, probeFrame, proto.AppendAcquireJob(nil, request), inflightMax},
		"V":       {allFrames, probeFrame, proto.AppendAcquireJob(nil, &stamped), inflightMax},
		"A":       {allFrames, probeFrame, proto.AppendAcquire(nil, 9, 9, 0, key), inflightMax - 3},
		"wire 3":  {V3{}, wire3.AppendRelease(nil, 1, proto.ProbeToken, key), wire3.AppendAcquire(nil, 2, 9, 9, key), inflightMax - 3},
		"release": {allFrames, proto.AppendRelease(nil, 77, key), waiterFrame, inflightMax - 3},
	} {
		c := openLimited(trial.codec)
		c.send(trial.probe, 3)
		if got := c.places(trial.acquire); got != trial.want {
			t.Errorf("%s: %d acquires are admitted, not %d", name, got, trial.want)
		}
	}
}

func TestAProbeThatIsOverLeavesNoPlaceBehind(t *testing.T) {
	for name, end := range map[string]func(limitedConn){
		"answered":      func(c limitedConn) { c.answer(lock.NotHeld, proto.ProbeToken) },
		"has no effect": func(c limitedConn) { c.answer(exchange.NoEffect, 0) },
		"unknown":       func(c limitedConn) { c.answer(exchange.Unknown, 0) },
		"and a renewal of its token": func(c limitedConn) {
			c.send(proto.AppendRenew(nil, proto.ProbeToken, 1000, []byte("k")), 1)
			c.answer(lock.NotHeld, proto.ProbeToken)
			c.answer(lock.NotHeld, proto.ProbeToken)
		},
	} {
		c := openLimited(allFrames)
		c.send(probeFrame, 1)
		end(c)
		if got := c.places(waiterFrame); got != inflightMax {
			t.Errorf("%s: %d acquires are admitted", name, got)
		}
	}
}

func TestAFloodOfProbesEndsItsConnection(t *testing.T) {
	c := openLimited(allFrames)
	c.send(waiterFrame, 1)
	if c.send(probeFrame, 1000); c.State() != Overloaded || c.Inflight() != DropFactor*inflightMax {
		t.Errorf("the state is %d, with %d requests in flight", c.State(), c.Inflight())
	}
}
