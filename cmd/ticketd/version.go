package main

import (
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

// printMember prints the cluster configuration in a member's store.
func (f *versionFlags) printMember(out *output, options storage.Options) error {
	m, err := memberlist.Decode(options.Identity)
	if err != nil {
		return err
	}
	fmt.Fprintf(out.stdout, "cluster  %s\nnode     %d\n", m.Cluster, m.Self)
	for i := range m.Members {
		fmt.Fprintf(out.stdout, "member   %s\n", memberlist.FormatMember(m.Members[i]))
	}
	fmt.Fprintf(out.stdout, "wire3    %s\n", memberlist.HexFingerprint(m))
	b, err := storage.Membership(f.DataDir, options)
	switch {
	case errors.Is(err, storage.ErrLocked):
		fmt.Fprintln(out.stdout, "standing unknown while the store is in use; see ticket status")
		return nil
	case err != nil:
		return err
	case b == nil && m.Join:
		fmt.Fprintln(out.stdout, "standing never started; waiting to replace another store")
		return nil
	case b == nil:
		fmt.Fprintln(out.stdout, "standing never started")
		return nil
	}
	r, err := memberlist.DecodeRecord(b)
	if err != nil {
		return err
	}
	fmt.Fprintf(out.stdout, "standing %s, after %d starts\n", r.State, r.Incarnation)
	for i := range m.Members {
		if r.Stores[i] != (consensus.StoreID{}) {
			fmt.Fprintf(out.stdout, "knows    %s as node %d's store\n", storage.ID(r.Stores[i]), i+1)
		}
	}
	return nil
}
