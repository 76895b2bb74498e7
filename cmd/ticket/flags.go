package main

import (
	"ticketing/cmd/internal/help"
	"ticketing/cmd/ticket/internal/hold"
	"ticketing/cmd/ticket/internal/look"
	"ticketing/cmd/ticket/internal/operate"
	"ticketing/cmd/ticket/internal/remote"
)

// cli is the command line, and the source of --help, the man page and the
// completion scripts. A flag without env:"-" has an environment variable (TICKET_ADDR for
// --addr); the flag wins.
type cli struct {
	remote.Globals

	Run     hold.RunFlags       `cmd:"" help:"Run a command while holding a lock."`
	Acquire hold.AcquireFlags   `cmd:"" help:"Acquire a lock and print its token. The lock is held until released or until its lease expires."`
	Renew   hold.RenewFlags     `cmd:"" help:"Renew the lease of a lock."`
	Release hold.ReleaseFlags   `cmd:"" help:"Release a lock."`
	Inspect look.InspectFlags   `cmd:"" help:"Show who holds a key, or the devices of a pool. This needs only the client secret."`
	Key     hold.KeyFlags       `cmd:"" help:"Print the key for a name, which may be long or contain spaces."`
	Status  operate.StatusFlags `cmd:"" help:"Show whether a server or cluster is healthy."`
	Doctor  operate.DoctorFlags `cmd:"" help:"Look for problems on all members, and say what to do about them."`
	Locks   look.LocksFlags     `cmd:"" aliases:"ls" help:"List held locks, oldest first."`
	Waiters look.WaitersFlags   `cmd:"" help:"List who waits for a key, in the order of arrival."`
	History look.HistoryFlags   `cmd:"" help:"Show who held a key and who was refused, newest first."`
	Top     look.TopFlags       `cmd:"" help:"Show which names and hosts use the most keys, waiters, connections and requests."`
	Watch   look.WatchFlags     `cmd:"" help:"Show who holds a key, and each change as it happens."`

	ForceRelease operate.ForceFlags   `cmd:"" help:"Release a lock regardless of its holder, or all locks of a prefix or a secret's name."`
	Member       operate.MemberFlags  `cmd:"" help:"List or change the members of a cluster."`
	ReplaceStore operate.ReplaceFlags `cmd:"" help:"Replace the store of a cluster member that was lost or is being retired."`
	Upgrade      operate.UpgradeFlags `cmd:"" help:"Switch to the newest rules now. Older releases cannot take over afterwards."`

	Completion  completionFlags `cmd:"" help:"Print a shell completion script."`
	Man         manFlags        `cmd:"" help:"Print the man page."`
	Help        help.Command    `cmd:"" help:"Show help for a command."`
	ShowVersion versionFlags    `cmd:"" name:"version" help:"Print the version."`
}
