package main

import (
	"fmt"
	"slices"
)

// nodeMax is the highest number that a member can have.
const nodeMax = 7

type memberFlags struct {
	List   memberListFlags   `cmd:"" aliases:"ls" help:"List the members and their addresses."`
	Remove memberRemoveFlags `cmd:"" help:"Remove members from the cluster for good."`
	Set    memberSetFlags    `cmd:"" help:"Change the addresses of a member."`
	Lead   memberLeadFlags   `cmd:"" help:"Make a member the leader."`
}

// Help is printed above the commands.
func (*memberFlags) Help() string {
	return `To add a member, run "ticketd join" on the new machine. Held locks stay held through every change. A command that was interrupted can be run again.`
}

type memberListFlags struct{}

// Help is printed below the flags.
func (*memberListFlags) Help() string {
	return `"ticket status" shows how the members are.

Examples:

    ticket member list`
}

type memberRemoveFlags struct {
	Nodes  []int `arg:"" name:"node" help:"Numbers of the members, which are removed in one step."`
	DryRun bool  `env:"-" help:"Only show the list that would result, and which clients would need new settings."`
}

// Validate is called by the parser.
func (f *memberRemoveFlags) Validate() error { return checkNodes(f.Nodes...) }

// Help is printed below the flags.
func (*memberRemoveFlags) Help() string {
	return `The command is refused if the voters that answer would not be a majority. If it removes the leader, it moves the leadership first. When it has returned, the removed members are no longer needed; those that run exit by themselves.

Examples:

    ticket member remove 4 5 --dry-run
    ticket member remove 4 5`
}

type memberSetFlags struct {
	Node    int    `arg:"" help:"Number of the member."`
	Address string `required:"" env:"-" placeholder:"HOST" help:"Its new host, with the default ports, or CLIENT,PEER[,http=A][,tls=A][,wire3=A]."`
	DryRun  bool   `env:"-" help:"Only show the list that would result, and which clients would need new settings."`
}

// Validate is called by the parser.
func (f *memberSetFlags) Validate() error { return checkNodes(f.Node) }

// Help is printed below the flags.
func (*memberSetFlags) Help() string {
	return `The member keeps its store and its number. It counts as down until it answers at the new address, so the command is refused if the other voters that answer are not a majority.

Examples:

    ticket member set 2 --address e.example`
}

type memberLeadFlags struct {
	Node int `arg:"" help:"Number of a voter."`
}

// Validate is called by the parser.
func (f *memberLeadFlags) Validate() error { return checkNodes(f.Node) }

// Help is printed below the flags.
func (*memberLeadFlags) Help() string {
	return `Use this if clients do not know the address of the member that leads now. The next election may choose any voter again.

Examples:

    ticket member lead 1`
}

func checkNodes(nodes ...int) error {
	if i := slices.IndexFunc(nodes, func(node int) bool { return node < 1 || node > nodeMax }); i >= 0 {
		return fmt.Errorf("node %d: members are numbered from 1 to %d", nodes[i], nodeMax)
	}
	return nil
}
