package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"ticketing/test/kit/cluster"
)

// faultSystem is a column of the table of faults.
type faultSystem struct {
	name, title string
	target      string // see server
	client      string // its name for faultclient
	install     func(*faultTrial) error
}

var faultSystems = []faultSystem{
	{"disk", "ticketing on disk", "ticketd", "ticketing", func(t *faultTrial) error { return t.installTicketd(0) }},
	{"memory", "ticketing in memory", "ticketd", "ticketing", func(t *faultTrial) error { return t.installTicketd(faultLease) }},
	{"etcd", "etcd, tuned client", "etcd", "etcd", (*faultTrial).installEtcd},
	{"redis", "Redis with Sentinel, tuned", "redis", "redis", func(t *faultTrial) error { return t.installRedis(tunedRedis, tunedSentinel) }},
	{"redis-defaults", "The same with defaults", "redis", "redis-defaults", func(t *faultTrial) error { return t.installRedis("", "") }},
}

const (
	tunedRedis = `appendonly yes
appendfsync always
min-replicas-to-write 1
min-replicas-max-lag 1
repl-diskless-sync-delay 0
`
	tunedSentinel = `sentinel down-after-milliseconds locks 2000
sentinel failover-timeout locks 5000
`
)

// installTicketd makes a cluster on disk if maxLeaseInMemory is 0.
func (t *faultTrial) installTicketd(maxLeaseInMemory time.Duration) error {
	var hosts []cluster.Host
	for _, n := range serverMachines {
		hosts = append(hosts, t.network.Host(n))
	}
	program := t.program(t.conditions.build.program("ticketd"))
	members, err := cluster.New(cluster.Options{Program: program, Dir: t.scratch, Nodes: len(hosts), Hosts: hosts, MaxLeaseInMemory: maxLeaseInMemory})
	if err != nil {
		return err
	}
	for _, n := range serverMachines {
		p := t.newProcess("ticketd", n, members.ServeCommand(n).Args...)
		p.env = cluster.WaitingEnv()
		t.servers = append(t.servers, p)
		t.ticketdMachines = append(t.ticketdMachines, members.Machine(n))
	}
	t.addrs = members.Addrs()
	t.findLeader = members.Leader
	if maxLeaseInMemory != 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), faultSetupTimeout)
	defer cancel()
	return members.Found(ctx)
}

func (t *faultTrial) installEtcd() error {
	created, err := t.etcd().create()
	if err != nil {
		return err
	}
	members := created.(*processes)
	members.addrs = t.serverAddrs(2379)
	members.otherAddrs = t.serverAddrs(2380)
	for i, n := range serverMachines {
		t.servers = append(t.servers, t.newProcess("etcd", n, members.command(members, i).Args...))
	}
	t.addrs = members.addrs
	t.findLeader = t.askForLeader
	return nil
}

// installRedis puts a Redis and a Sentinel on each machine. Their settings are in files, where they note a failover for their next start.
func (t *faultTrial) installRedis(redisSettings, sentinelSettings string) error {
	primary := t.network.Host(1).IP() + " 6379"
	for _, n := range serverMachines {
		dir, err := filepath.Abs(filepath.Join(t.scratch, fmt.Sprint("redis", n)))
		if err != nil {
			return err
		}
		shared := fmt.Sprintf("dir %q\nprotected-mode no\n", dir)
		redis := shared + redisSettings
		if n != 1 {
			redis += "replicaof " + primary + "\n"
		}
		sentinel := shared + "sentinel monitor locks " + primary + " 2\n" + sentinelSettings
		redisFile := filepath.Join(dir, "redis.conf")
		sentinelFile := filepath.Join(dir, "sentinel.conf")
		err = errors.Join(os.Mkdir(dir, 0o755), os.WriteFile(redisFile, []byte(redis), 0o644), os.WriteFile(sentinelFile, []byte(sentinel), 0o644))
		if err != nil {
			return err
		}
		t.servers = append(t.servers, t.newProcess("redis", n, redisProgram(), redisFile))
		t.sentinels = append(t.sentinels, t.newProcess("sentinel", n, redisProgram(), sentinelFile, "--sentinel"))
	}
	t.addrs = t.serverAddrs(26379)
	t.findLeader = t.askForLeader
	return nil
}

func (t *faultTrial) serverAddrs(port int) (addrs []string) {
	for _, n := range serverMachines {
		addrs = append(addrs, fmt.Sprint(t.network.Host(n).IP(), ":", port))
	}
	return addrs
}

// askForLeader returns the machine of a rival's leader.
func (t *faultTrial) askForLeader(ctx context.Context) (int, error) {
	var answer strings.Builder
	command := t.clientCommand("leader")
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Stdout = &answer
	cmd.Stderr = os.Stderr
	if err := t.network.Host(clientsA).Enter(cmd.Run); err != nil {
		return 0, fmt.Errorf("find the leader: %w", err)
	}
	for _, n := range serverMachines {
		if strings.HasPrefix(answer.String(), t.network.Host(n).IP()+":") {
			return n, nil
		}
	}
	return 0, fmt.Errorf("the leader %q is on none of the machines", &answer)
}
