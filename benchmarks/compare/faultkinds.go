package main

import (
	"errors"
	"slices"
	"syscall"
)

// fault is a row of the table of faults.
type fault struct {
	name, title string
	cause       func(t *faultTrial, leader int) (repair func() error, err error)
}

var faultKinds = []fault{
	{"kill", "The leader is killed", (*faultTrial).killLeader},
	{"freeze", "It is frozen", (*faultTrial).freezeLeader},
	{"partition", "It is cut off with half the holders", (*faultTrial).cutOffLeader},
	{"unreachable", "The clients are cut off from it", (*faultTrial).cutOffClients},
	{"restart", "All are killed and restart at once", (*faultTrial).restartAll},
	{"loss", "A tenth of all packets are lost", (*faultTrial).losePackets},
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

// separate silently drops all packets between two sets of machines.
func (t *faultTrial) separate(these, those []int) (repair func() error, err error) {
	eachLink := func(change func(from, to int) error) (err error) {
		for _, a := range these {
			for _, b := range those {
				err = errors.Join(err, change(a, b), change(b, a))
			}
		}
		return err
	}
	return func() error { return eachLink(t.network.Heal) }, eachLink(t.network.Cut)
}

// restartAll does not leave the servers down, because no lease could outlast that.
func (t *faultTrial) restartAll(int) (func() error, error) {
	all := slices.Concat(t.servers, t.sentinels)
	return func() error { return nil }, errors.Join(killProcesses(all), startProcesses(all))
}

func (t *faultTrial) losePackets(int) (func() error, error) {
	return func() error { return t.network.LosePackets(0) }, t.network.LosePackets(10)
}
