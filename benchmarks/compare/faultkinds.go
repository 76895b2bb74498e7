package main

import (
	"errors"
	"slices"
	"syscall"
)

// fault is a row of the table of faults.
type fault struct {
	name, title string
	runs        int // more than one where chance decides much
	cause       func(t *faultTrial, leader int) (repair func() error, err error)
}

var faultKinds = []fault{
	{"kill", "The leader is killed", 1, (*faultTrial).killLeader},
	{"freeze", "It is frozen", 1, (*faultTrial).freezeLeader},
	{"partition", "It is cut off with half the holders", 1, (*faultTrial).cutOffLeader},
	{"unreachable", "The clients are cut off from it", 1, (*faultTrial).cutOffClients},
	{"answers", "Its answers to the clients are lost", 1, (*faultTrial).loseAnswers},
	{"one-machine", "One of two client machines is cut off from it", 1, (*faultTrial).cutOffOneMachine},
	{"restart", "All are killed and restart at once", 1, (*faultTrial).restartAll},
	{"outage", "Two of three are down, the leader among them", 1, (*faultTrial).killMajority},
	{"loss", "A tenth of all packets are lost", 1, losePackets(10)},
	{"heavy-loss", "30 % of all packets are lost", 8, losePackets(30)},
}

func (t *faultTrial) killLeader(leader int) (func() error, error) {
	p := t.servers[leader-1]
	return p.start, p.Kill()
}

func (t *faultTrial) freezeLeader(leader int) (func() error, error) {
	p := t.servers[leader-1]
	return func() error { return p.Signal(syscall.SIGCONT) }, p.Signal(syscall.SIGSTOP)
}

func (t *faultTrial) cutOffLeader(leader int) (func() error, error) {
	followers := slices.Delete(slices.Clone(serverMachines), leader-1, leader)
	return t.separate([]int{leader, clientsB}, append(followers, clientsA))
}

func (t *faultTrial) cutOffClients(leader int) (func() error, error) {
	return t.separate([]int{leader}, clientMachines)
}

func (t *faultTrial) loseAnswers(leader int) (func() error, error) {
	return t.cut(linksFrom([]int{leader}, clientMachines))
}

// cutOffOneMachine takes the machine of the callers, so that the time without a grant is what that machine suffers.
func (t *faultTrial) cutOffOneMachine(leader int) (func() error, error) {
	return t.separate([]int{leader}, []int{clientsA})
}

// separate cuts both directions between two sets of machines.
func (t *faultTrial) separate(these, those []int) (repair func() error, err error) {
	return t.cut(append(linksFrom(these, those), linksFrom(those, these)...))
}

// cut silently drops all packets on some links.
func (t *faultTrial) cut(links []machineLink) (repair func() error, err error) {
	eachLink := func(change func(from, to int) error) (err error) {
		for _, l := range links {
			err = errors.Join(err, change(l.from, l.to))
		}
		return err
	}
	return func() error { return eachLink(t.network.Heal) }, eachLink(t.network.Cut)
}

// machineLink is one direction between two machines.
type machineLink struct{ from, to int }

func linksFrom(senders, receivers []int) (links []machineLink) {
	for _, from := range senders {
		for _, to := range receivers {
			if from != to {
				links = append(links, machineLink{from, to})
			}
		}
	}
	return links
}

// restartAll does not leave the servers down, because no lease could outlast that.
func (t *faultTrial) restartAll(int) (func() error, error) {
	all := slices.Concat(t.servers, t.sentinels)
	return func() error { return nil }, errors.Join(killProcesses(all), startProcesses(all))
}

// killMajority takes whole machines, so their Sentinels end too.
func (t *faultTrial) killMajority(leader int) (func() error, error) {
	survivor := t.network.Host(serverMachines[leader%len(serverMachines)])
	majority := slices.DeleteFunc(slices.Concat(t.servers, t.sentinels), func(p *faultProcess) bool { return p.host.IP() == survivor.IP() })
	return func() error { return startProcesses(majority) }, killProcesses(majority)
}

func losePackets(percent int) func(*faultTrial, int) (func() error, error) {
	return func(t *faultTrial, _ int) (func() error, error) {
		var spared []int
		if t.conditions.spareClients {
			spared = clientMachines
		}
		return func() error { return t.network.LosePackets(0) }, t.network.LosePackets(percent, spared...)
	}
}
