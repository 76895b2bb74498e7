package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ticketing/benchmarks/fleet"
	"ticketing/client"
)

// ofARestlessKey ends the name of the load in which the watched key changes hands all the time.
const ofARestlessKey = " of a restless key"

// The holders beside a restless key.
const (
	shortHolders = 20
	shortLease   = 2 * time.Second
)

// costsOfARestlessKey measures with the watchers, and then without them. The other order would add the log's growth to their memory.
func (w *watchersRun) costsOfARestlessKey() (map[string]any, error) {
	watched, err := w.restless()
	if err != nil {
		return nil, fmt.Errorf("a restless key with watchers: %w", err)
	}
	w.ours.stopWatchers()
	if _, err := w.server.awaitRest(); err != nil {
		return nil, err
	}
	unwatched, err := w.restless()
	if err != nil {
		return nil, fmt.Errorf("a restless key without watchers: %w", err)
	}
	return map[string]any{"watchers": float64(w.clients), "watched": watched, "unwatched": unwatched}, nil
}

// restless hands our key on without a pause, and measures another caller meanwhile. It fails if a holder of
// another key is harmed, or if a watcher does not end at the last leader.
func (w *watchersRun) restless() (_ map[string]any, err error) {
	holders, err := fleet.Start(context.Background(), fleet.Config{
		Addrs: w.members.AddrsTLS(), Options: []client.Option{client.WithCAFile(w.server.caFile), client.WithSecretFile(w.server.secretFile)},
		Clients: shortHolders, Lease: shortLease,
	})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, holders.Close()) }()
	caller := w.library("go", ourGoLoad, 0)
	defer caller.stop()

	leader := gauges{server: w.server, node: w.leaderNode}
	answersBefore := leader.metric("ticketd_watches_total")
	usedBefore, err1 := w.server.cpuTimeOf(leader.node)
	began, handOffs := time.Now(), 0.0
	calling, callsEnded := context.WithCancel(context.Background())
	var calls runResult
	var err2, err3 error
	go func() {
		defer callsEnded()
		calls, _, err2 = caller.run(w.server.libraryArgs(), goAlone, w.size.calm, false, func() {})
	}()
	for ; calling.Err() == nil && err3 == nil; handOffs++ {
		_, err3 = w.ours.passTo("")
	}
	<-calling.Done()
	seconds := time.Since(began).Seconds()
	used, err4 := w.server.cpuTimeOf(leader.node)
	answers := leader.metric("ticketd_watches_total") - answersBefore
	if err := errors.Join(err1, err2, err3, err4, leader.err); err != nil {
		return nil, err
	}

	if _, err := w.ours.handOff(); err != nil {
		return nil, err
	}
	if harm, _ := holders.Next(calling); harm.Lost+harm.Stopped > 0 { // it does not wait, since calling has ended
		return nil, fmt.Errorf("of %d holders with leases of %v, %d were told to stop, and %d lost their locks", shortHolders, shortLease, harm.Stopped, harm.Lost)
	}
	if now, leaderErr := w.leader(); now != leader.node {
		return nil, errors.Join(errors.New("the leader has changed during the measurement"), leaderErr)
	}
	return map[string]any{
		"pairs_per_s": calls.PairsPerSec, "p50_us": calls.AcquireP50, "p99_us": calls.AcquireP99,
		"hand_offs_per_s": handOffs / seconds, "answers_per_s": answers / seconds, "leader_ms_per_s": milliseconds(used-usedBefore) / seconds,
	}, nil
}
