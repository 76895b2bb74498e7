package operate

import "ticketing/internal/memberaddr"

// MemberFlags has the commands under "ticket member".
type MemberFlags struct {
	List   MemberListFlags   `cmd:"" aliases:"ls" help:"List the members and their addresses."`
	Remove MemberRemoveFlags `cmd:"" help:"Remove members from the cluster for good."`
	Set    MemberSetFlags    `cmd:"" help:"Change the addresses of a member."`
	Lead   MemberLeadFlags   `cmd:"" help:"Make a member the leader."`
}

// Help is printed above the commands.
func (*MemberFlags) Help() string {
	return `To add a member, run "ticketd serve --members" on the new machine. Held locks stay held through every change. A command that was interrupted can be run again. Write a host or address as "ticket member list" shows it, because names are not resolved.`
}

// MemberListFlags is the command "ticket member list".
type MemberListFlags struct{}

// Help is printed below the flags.
func (*MemberListFlags) Help() string {
	return `"ticket status" shows how the members are.

Examples:

    ticket member list`
}

// MemberRemoveFlags is the command "ticket member remove".
type MemberRemoveFlags struct {
	Members []memberaddr.Selector `arg:"" name:"member" help:"The host, address or number of each member. All are removed in one step."`
	DryRun  bool                  `env:"-" help:"Only show the list that would result, and which clients would need new settings."`
}

// Help is printed below the flags.
func (*MemberRemoveFlags) Help() string {
	return `The command is refused if the voters that answer would not be a majority. If it removes the leader, it moves the leadership first. When it has returned, the removed members are no longer needed; those that run exit by themselves. A member that is not listed gets a warning and is no error, so that the command can be repeated.

Examples:

    ticket member remove d.example e.example --dry-run
    ticket member remove 4 5`
}

// MemberSetFlags is the command "ticket member set".
type MemberSetFlags struct {
	Member  memberaddr.Selector `arg:"" help:"The present host, address or number of the member."`
	Address string              `required:"" env:"-" placeholder:"HOST" help:"Its new host, with the default ports, or CLIENT,PEER[,http=A][,tls=A][,wire3=A]."`
	DryRun  bool                `env:"-" help:"Only show the list that would result, and which clients would need new settings."`
}

// Help is printed below the flags.
func (*MemberSetFlags) Help() string {
	return `The member keeps its store and its number. It counts as down until it answers at the new address, so the command is refused if the other voters that answer are not a majority.

Examples:

    ticket member set b.example --address e.example`
}

// MemberLeadFlags is the command "ticket member lead".
type MemberLeadFlags struct {
	Member memberaddr.Selector `arg:"" help:"The host, address or number of a voter."`
}

// Help is printed below the flags.
func (*MemberLeadFlags) Help() string {
	return `Use this if clients do not know the address of the member that leads now. The next election may choose any voter again.

Examples:

    ticket member lead a.example`
}
