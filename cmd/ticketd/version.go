package main

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"time"

	"ticketing/cmd/internal/build"
	"ticketing/consensus"
	"ticketing/internal/memberlist"
	"ticketing/storage"
)

var version = build.Version()

func versionLine() string {
	return fmt.Sprintf("ticketd %s, %s %s/%s", version, runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

// Run prints the version.
func (f *versionFlags) Run(out *output) error {
	fmt.Fprintln(out.stdout, versionLine())
	if f.DataDir == "" {
		return nil
	}
	options := storage.Options{Logger: slog.New(slog.DiscardHandler)}
	s, err := storage.Inspect(f.DataDir, options)
	if err != nil {
		return err
	}
	fmt.Fprintf(out.stdout, "store    %s\n", f.DataDir)
	fmt.Fprintf(out.stdout, "id       %s\n", s.Identity.Store)
	fmt.Fprintf(out.stdout, "mode     %s\n", s.Identity.Mode)
	fmt.Fprintf(out.stdout, "created  %s\n", s.Identity.Created.Format(time.RFC3339))
	fmt.Fprintf(out.stdout, "format   %d, %s\n", s.Format, s.Engine)
	fmt.Fprintf(out.stdout, "size     %d bytes\n", s.Bytes)
	if s.Identity.Mode == storage.ModeCluster {
		options.Identity = s.Identity
		return f.printMember(out, options)
	}
	fmt.Fprintf(out.stdout, "wire3    %s\n", memberlist.HexFingerprint(nil))
	return nil
}

// printMember prints the cluster configuration in a member's store. While the store is in use, only the
// members that it was created with can be read.
func (f *versionFlags) printMember(out *output, options storage.Options) error {
	m, err := memberlist.Decode(options.Identity)
	if err != nil {
		return err
	}
	b, readErr := storage.Membership(f.DataDir, options)
	list, err := m.LatestOf(b)
	fmt.Fprintf(out.stdout, "cluster  %s\nnode     %d\n", m.Cluster, m.Self)
	for _, member := range list.Members {
		role := "member "
		if !member.Voter {
			role = "learner"
		}
		fmt.Fprintf(out.stdout, "%s  %s\n", role, memberlist.FormatMember(member))
	}
	fmt.Fprintf(out.stdout, "wire3    %s\n", memberlist.HexFingerprint(m))
	if m.Generation > 0 {
		fmt.Fprintf(out.stdout, "recovery number %d of this cluster\n", m.Generation)
	}
	switch {
	case errors.Is(readErr, storage.ErrLocked):
		fmt.Fprintln(out.stdout, "standing unknown while the store is in use, and the members may have changed; see ticket status")
	case readErr != nil || err != nil:
		return errors.Join(readErr, err)
	case b == nil && m.Join:
		fmt.Fprintln(out.stdout, "standing never started; waiting to replace another store")
	case b == nil:
		fmt.Fprintln(out.stdout, "standing never started")
	default:
		return printStanding(out, b, list)
	}
	return nil
}

func printStanding(out *output, record []byte, list consensus.MemberList) error {
	r, err := memberlist.DecodeRecord(record)
	if err != nil {
		return err
	}
	standing := r.State.String()
	if r.Retired != consensus.NotRetired {
		standing = r.Retired.String()
	}
	fmt.Fprintf(out.stdout, "standing %s, after %d starts\n", standing, r.Incarnation)
	for _, member := range list.Members {
		if store := cmp.Or(member.Store, r.Stores[member.Node-1]); store != (consensus.StoreID{}) {
			fmt.Fprintf(out.stdout, "knows    %s as node %d's store\n", storage.ID(store), member.Node)
		}
	}
	return nil
}
