package operate

import (
	"errors"
	"fmt"

	"github.com/alecthomas/kong"

	"ticketing/cmd/ticket/internal/input"
	"ticketing/internal/credentials"
	"ticketing/proto"
)

// ForceFlags is the command "ticket force-release".
// It reads no environment variable: TICKET_PREFIX belongs to ticket locks, and must select nothing here.
type ForceFlags struct {
	Key        *input.Key `arg:"" optional:"" help:"Key to release."`
	Token      *uint64    `arg:"" optional:"" help:"Release only the holder with this token, as listed by ticket locks. Required if several hold the key."`
	Prefix     *string    `env:"-" placeholder:"TEXT" help:"Instead of one key, release all keys with this prefix (default: none)."`
	SecretName *string    `env:"-" placeholder:"NAME" help:"Instead of one key, release all locks acquired under this name from the rights file (default: none)."`
	Yes        bool       `short:"y" env:"-" help:"Do not ask before releasing by --prefix or --secret-name."`
}

// Validate is called by the parser.
func (f *ForceFlags) Validate(parsed *kong.Context) error {
	for _, name := range []string{"prefix", "secret-name"} {
		if input.TimesGiven(parsed, name) > 1 { // the parser would keep the last, which may be the wider one
			return fmt.Errorf("--%s is given more than once; run the command once for each", name)
		}
	}
	switch selects := f.Prefix != nil || f.SecretName != nil; {
	case selects && f.Key != nil:
		return errors.New("a key cannot be combined with --prefix or --secret-name")
	case !selects && f.Key == nil:
		return errors.New("expected a key, --prefix or --secret-name")
	case f.Prefix != nil && !proto.ValidKey([]byte(*f.Prefix)):
		return fmt.Errorf("--prefix %q must be 1 to %d bytes of UTF-8 without spaces or line breaks", *f.Prefix, proto.KeyMaxBytes)
	case f.SecretName != nil:
		if err := credentials.CheckName(*f.SecretName); err != nil {
			return fmt.Errorf("--secret-name %q: %w", *f.SecretName, err)
		}
	}
	return nil
}

// Help is printed below the flags.
func (*ForceFlags) Help() string {
	return `The holder is not notified. It may keep working until its next renewal or until its lease expires; only fencing (checking tokens at the protected resource) stops its writes. A lock with a holder ID belongs to a job, which may still need it even if none of its processes is running.

With --prefix or --secret-name, ticket shows what it would release, and asks. With both, a lock must match both. Locks that are granted after the start stay. It is safe to interrupt the command and run it again. It exits with 1 if the answer is no, or if your secret lacks the right for some of the locks.

Examples:

    ticket force-release report
    ticket force-release --prefix imports/ --yes`
}

// ReplaceFlags is the command "ticket replace-store".
type ReplaceFlags struct {
	Node  int    `arg:"" help:"Node number of the member."`
	Store string `arg:"" help:"ID of the new store, as printed by ticketd init --join."`
	Force bool   `env:"-" help:"Replace the store even if the old member still answers or the new store has not connected yet."`
}

// Help is printed below the flags.
func (*ReplaceFlags) Help() string {
	return `The old store is permanently removed from the cluster. The new one votes once it has caught up. With "ticketd serve --members", a machine that has lost its store does this by itself. Without --http, this command asks the addresses in --secrets-dir, and 127.0.0.1:5280. It does not use --addr.

Examples:

    ticket replace-store 2 9f86d081884c7d659a2feaa0c55ad015`
}

// UpgradeFlags is the command "ticket upgrade".
type UpgradeFlags struct{}

// Help is printed below the flags.
func (*UpgradeFlags) Help() string {
	return `Without this command the switch happens once all members have run the new program for ten minutes. "ticket status" shows the active version and what the switch is waiting for. A switch cannot be undone: a release that does not know the new rules then refuses the stores, and cannot join the cluster.

Examples:

    ticket upgrade`
}
