package provision

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/storage"
)

func options(fs vfs.FS) storage.Options {
	return storage.Options{FS: fs, Logger: slog.New(slog.DiscardHandler)}
}

// Lease is a time for which a key may stay held.
type Lease struct {
	Key    string // empty for a waiting period, which covers all keys
	Length time.Duration
}

// String returns the length, and what it belongs to.
func (l Lease) String() string {
	if l.Key == "" {
		return fmt.Sprintf("%v (left from an earlier --grant-after)", l.Length)
	}
	return fmt.Sprintf("%v (key %q)", l.Length, l.Key)
}

// survey is what a store knows. It counts every entry of the log, chosen or not: a member can't
// tell which of its last entries the others have acted on.
type survey struct {
	rules        uint32 // 0: the log is empty
	last         consensus.Slot
	tokenCounter uint64                 // no token in this log is higher
	longestLease Lease                  // it may have been released, but its client may ask for it again
	longestInUse Lease                  // of those that are held or waited for at the end of the log
	record       []byte                 // the membership record; nil if it has never run as a member
	lists        []consensus.MemberList // those in the log
}

func surveyStore(store *storage.Stopped) (survey, error) {
	recovered, chunks, err := store.Read()
	if err != nil {
		return survey{}, err
	}
	table := lock.New()
	if recovered.Snapshot != nil {
		if table, err = lock.Restore(chunks); err != nil {
			return survey{}, fmt.Errorf("snapshot at slot %d: %w", recovered.Snapshot.Slot, err)
		}
	}
	s := survey{record: recovered.Membership}
	if recovered.Snapshot != nil {
		s.last = recovered.Snapshot.Slot
	}
	for now, e := range recovered.Effective() {
		lease, err := replay(table, lock.Time(now), e)
		if err != nil {
			return survey{}, fmt.Errorf("slot %d of the log can't be read: %w", e.Slot, err)
		}
		s.last = e.Slot
		s.noteLease(Lease{lease.Key, time.Duration(lease.Length)})
		if list, ok := e.List(); ok {
			s.lists = append(s.lists, list)
		}
	}
	s.rules, s.tokenCounter = table.Version(), lock.TokenMax-table.TokensLeft()
	inUse := table.LongestLease()
	rest := time.Duration(inUse.Length) + time.Second - 1 // rounded up, for an operator to type
	s.longestInUse = Lease{inUse.Key, rest.Truncate(time.Second)}
	s.noteLease(s.longestInUse)
	return s, nil
}

func (s *survey) noteLease(l Lease) {
	if l.Length > s.longestLease.Length {
		s.longestLease = l
	}
}

// replay applies an entry, and returns the longest lease that it asks for.
func replay(table *lock.Table, now lock.Time, e *consensus.Entry) (lock.KeyLease, error) {
	kind, payload := e.Plain()
	if kind == consensus.KindLeaderStart {
		settings, err := lock.DecodeSettings(payload)
		if err == nil {
			table.Start(now, settings)
		}
		return lock.KeyLease{}, err
	}
	if version, ok := lock.DecodeUpgrade(payload); ok {
		return lock.KeyLease{}, table.Upgrade(version)
	}
	table.Apply(now, payload, nobody{})
	return lock.LongestLeaseIn(payload), nil
}

// nobody takes the outcomes of a replay.
type nobody struct{}

func (nobody) Outcome(*lock.Outcome) {}
