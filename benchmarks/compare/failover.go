package main

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"ticketing/benchmarks/fleet"
)

// failover is the part that kills the leader of a fleet of holders twice: just after they have connected, when
// many still lack a connection to the next leader, and once all have one.
const failover = "failover"

func (c *comparison) failoverPart() part {
	f := &fleetRun{comparison: c, clients: c.size.fleet, server: c.secureCluster("ticketd")}
	f.server.create = f.createNodes
	return part{failover, threeNodes, f.failovers, []*server{f.server}}
}

func (f *fleetRun) failovers(p part) (records results, err error) {
	defer f.disconnect()
	if err := errors.Join(awaitClusters(p.servers), f.rehearse()); err != nil {
		return nil, err
	}
	killed, trial, err := f.killLeader()
	if err != nil {
		return nil, err
	}
	records = append(records, f.trialRecord(p, f.server, "just after they have connected", trial))

	if err := f.members.Start(killed); err != nil {
		return nil, err
	}
	time.Sleep(f.size.reconnect)
	if err := errors.Join(awaitClusters(p.servers), f.awaitCalm()); err != nil {
		return nil, err
	}
	if _, trial, err = f.killLeader(); err != nil {
		return nil, err // the first figure would mislead without the second
	}
	return append(records, f.trialRecord(p, f.server, "a minute later", trial)), nil
}

// rehearse starts the processes of "ticketbench fleet", and returns when all clients hold their locks.
func (f *fleetRun) rehearse() error {
	for _, clients := range fleetShares(f.clients) {
		// No signal of the terminal reaches another session, so --for ends a process that this one has left behind.
		process := &library{command: []string{"setsid", f.program("ticketbench"), "fleet", "--json", "--for=" + (2 * fleetStepMax).String()}}
		err := process.start(fmt.Sprint("--clients=", clients), "--addr="+strings.Join(f.members.AddrsTLS(), ","),
			"--tls", "--tls-ca="+f.server.caFile, "--auth-token-file="+f.server.secretFile)
		if err != nil {
			return err
		}
		f.processes = append(f.processes, process)
	}
	for _, process := range f.processes {
		if err := process.read(fleetStepMax, new(fleet.Started)); err != nil {
			return fmt.Errorf("the fleet did not connect: %w", err)
		}
	}
	return nil
}

// killLeader returns when every client has renewed its lock, or has got it back.
func (f *fleetRun) killLeader() (leader int, trial map[string]any, err error) {
	if leader, err = f.leader(); err != nil {
		return 0, nil, err
	}
	killed := time.Now()
	if err := f.members.Kill(leader); err != nil {
		return 0, nil, err
	}
	var seconds, stopped, lost, dials float64
	for _, process := range f.processes {
		d, err := disturbanceSince(killed, process)
		if err != nil {
			return 0, nil, err
		}
		seconds = max(seconds, d.Began.Sub(killed).Seconds()+d.Seconds)
		stopped, lost, dials = stopped+float64(d.Stopped), lost+float64(d.Lost), dials+float64(d.Dials)
	}
	return leader, map[string]any{"clients": float64(f.clients), "seconds": seconds, "stopped": stopped, "lost": lost, "dials": dials}, nil
}

// disturbanceSince passes over harmless earlier ones. A client that closes a surplus connection causes such a report.
func disturbanceSince(killed time.Time, process *library) (d fleet.Disturbance, err error) {
	for {
		switch err := process.read(libraryPatience, &d); {
		case err != nil:
			return d, fmt.Errorf("the fleet gave no figures: %w", err)
		case !d.AllRenewed || d.Began.Before(killed) && d.Stopped+d.Lost > 0:
			return d, fmt.Errorf("the leader was killed at %s, and the fleet reports %v; is the machine busy?", killed.Format(time.TimeOnly), d)
		case !d.Began.Before(killed):
			return d, nil
		}
	}
}
