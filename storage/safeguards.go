package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"
	"time"
)

// A founder that has heard of a longer waiting period or a higher token floor than its own keeps them in a
// file, because it may restart and then lead first while that other founder is down. The file's name has the
// store's ID, so it means nothing to another store in the directory.

const safeguardsTitle = "ticketd safeguards, format "

func (s *Store) safeguardsName() string { return "SAFEGUARDS-" + s.identity.Store.String() }

// RecordSafeguards replaces what Safeguards returns, atomically and durably.
func (s *Store) RecordSafeguards(waitingPeriod time.Duration, tokenFloor uint64) error {
	text := fmt.Appendf(nil, "%s%d\nwaiting period: %v\ntoken floor: %d\n", safeguardsTitle, FormatReleased, waitingPeriod, tokenFloor)
	draft := s.safeguardsName() + ".tmp"
	if err := writeTextFile(s.opt.FS, filepath.Join(s.dir, draft), appendCheck(text)); err != nil {
		return err
	}
	return rename(s.opt.FS, s.dir, draft, s.safeguardsName())
}

// Safeguards returns what was recorded last, or zeros.
func (s *Store) Safeguards() (waitingPeriod time.Duration, tokenFloor uint64, err error) {
	file := filepath.Join(s.dir, s.safeguardsName())
	if _, err := s.opt.FS.Stat(file); errors.Is(err, fs.ErrNotExist) {
		return 0, 0, nil
	}
	text, err := readTextFile(s.opt.FS, file)
	if err != nil {
		return 0, 0, err
	}
	f, err := parseTextFile(file, text, safeguardsTitle, "waiting period", "token floor")
	if err != nil {
		return 0, 0, err
	}
	waitingPeriod, periodErr := time.ParseDuration(f["waiting period"])
	tokenFloor, floorErr := strconv.ParseUint(f["token floor"], 10, 64)
	return waitingPeriod, tokenFloor, errors.Join(periodErr, floorErr)
}
