package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/alecthomas/kong"

	"ticketing/jepsen/bank"
)

type flags struct {
	For       time.Duration `default:"60s" placeholder:"DURATION" help:"How long to inject faults (default ${default})."`
	Faults    string        `placeholder:"KIND,..." help:"Faults to inject (default: all that are possible on this machine, except wall-clock and those that lose, restore or revert all stores): ${faults}."`
	Workloads string        `placeholder:"NAME,..." help:"Client workloads (default: all): ${workloads}."`
	Nodes     int           `default:"3" placeholder:"3|5" help:"Number of servers (default ${default})."`
	Memory    bool          `help:"Run the servers as a cluster in memory, with a --max-lease of 10s."`
	Clients   int           `default:"28" placeholder:"N" help:"Number of clients, half for each of wire 2 and wire 3 (default ${default})."`
	Seed      uint64        `placeholder:"N" help:"Random seed for faults and client operations (default: random)."`
	Proxy     bool          `xor:"links" help:"Route traffic between nodes through in-process proxies."`
	Netns     bool          `xor:"links" help:"Run each node in its own network namespace. Requires Linux and root, and is then the default. The fault lost-packets requires this, and nftables."`
	Bug       string        `placeholder:"NAME" help:"Enable this mutation, which the checks should catch; --program must be a mutant build (make mutants)."`
	Out       string        `type:"path" placeholder:"DIR" help:"Empty or new directory for the history, the report and the nodes' logs (default: a new temporary directory)."`
	Program   string        `type:"path" placeholder:"FILE" help:"Server binary (default: ticketd next to this program)."`

	OldProgram      string `type:"path" placeholder:"FILE" help:"Server binary of the last release, for the fault upgrade."`
	PeerTLS         bool   `name:"peer-tls" help:"Connect the nodes with mutual TLS."`
	FaultScript     string `type:"path" placeholder:"FILE" help:"Executable for the fault script, called with 'inject N' and 'heal N' for its Nth fault."`
	WorkloadProgram string `type:"path" placeholder:"FILE" help:"Executable that runs beside the workloads and prints the history of its requests. Implies --proxy."`

	Attach string `placeholder:"HOST[:PORT],..." help:"Use a running cluster, never one in production: the HTTP address of any member (port 5280 if none is given). Or N=HOST:PORT[/WIRE3],... for each member, optionally with its address for wire 3."`
	connectionFlags

	Bank      []string   `placeholder:"FILE" help:"Tellers that move money in PostgreSQL with the shipped clients (see jepsen/bank/tellers). Implies --proxy."`
	BankFence bank.Fence `default:"on" enum:"on,off,constant-token" placeholder:"on|off|constant-token" help:"The fence of the bank's database. A run without it, or with a constant token, must fail (default ${default})."`

	Version kong.VersionFlag `env:"-" help:"Print the version."`
}

// checkCombinations rejects flags that would be ignored because of others.
func (f *flags) checkCombinations(k *kong.Context) error {
	for _, flag := range k.Flags() {
		if !given(k, flag) {
			continue
		}
		switch flag.Name {
		case "nodes", "memory", "proxy", "netns", "bug", "program", "old-program", "peer-tls", "bank":
			if f.Attach != "" {
				return fmt.Errorf("--%s has no effect with --attach, which starts no server", flag.Name)
			}
		case "bank-fence":
			if f.Bank == nil {
				return errors.New("--bank-fence has no effect without --bank")
			}
		case "secrets-dir", "auth-token-file", "admin-token-file", "tls", "tls-ca":
			if f.Attach == "" {
				return fmt.Errorf("--%s has no effect without --attach", flag.Name)
			}
		}
	}
	switch {
	case f.Memory && f.OldProgram != "":
		return errors.New("--old-program has no effect with --memory, which rules out the fault upgrade")
	case f.Netns && f.WorkloadProgram != "":
		return errors.New("--workload-program can't reach the nodes with --netns; use --proxy")
	case f.Netns && f.Bank != nil:
		return errors.New("the tellers of --bank can't reach the nodes with --netns; use --proxy")
	}
	return nil
}

// given reports whether the command line or the environment turns a flag on.
func given(k *kong.Context, flag *kong.Flag) bool {
	if !flag.HasDefault {
		return !flag.Target.IsZero()
	}
	return slices.ContainsFunc(k.Path, func(p *kong.Path) bool { return p.Flag == flag }) ||
		slices.ContainsFunc(flag.Envs, func(name string) bool { return os.Getenv(name) != "" })
}
