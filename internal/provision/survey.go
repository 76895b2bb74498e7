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

// survey is what a store knows. It counts every entry of the log, chosen or not: a member can't
// tell which of its last entries the others have acted on.
type survey struct {
	rules        uint32 // 0: the log is empty
	last         consensus.Slot
	tokenCounter uint64 // no token in this log is higher
	longestLease time.Duration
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
	var longest lock.Time
	for now, e := range recovered.Effective() {
		lease, err := replay(table, lock.Time(now), e)
		if err != nil {
			return survey{}, fmt.Errorf("slot %d of the log can't be read: %w", e.Slot, err)
		}
		s.last, longest = e.Slot, max(longest, lease)
		if list, ok := e.List(); ok {
			s.lists = append(s.lists, list)
		}
	}
	s.rules, s.tokenCounter = table.Version(), lock.TokenMax-table.TokensLeft()
	rest := time.Duration(table.LongestLease()) + time.Second - 1 // rounded up, for an operator to type
	s.longestLease = max(time.Duration(longest), rest.Truncate(time.Second))
	return s, nil
}

// replay applies an entry, and returns the longest lease that it asks for.
func replay(table *lock.Table, now lock.Time, e *consensus.Entry) (lock.Time, error) {
	kind, payload := e.Plain()
	if kind == consensus.KindLeaderStart {
		settings, err := lock.DecodeSettings(payload)
		if err == nil {
			table.Start(now, settings)
		}
		return 0, err
	}
	if version, ok := lock.DecodeUpgrade(payload); ok {
		return 0, table.Upgrade(version)
	}
	table.Apply(now, payload, nobody{})
	return lock.LongestLeaseIn(payload), nil
}

// nobody takes the outcomes of a replay.
type nobody struct{}

func (nobody) Outcome(*lock.Outcome) {}
