package server

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"golang.org/x/sys/unix"

	"ticketing/consensus"
	"ticketing/storage"
)

// Check returns the errors of Start that show without opening a port or the store. It changes nothing,
// and reads only the store's identity, so another server may be running on both.
func Check(cfg Config) error {
	if err := cfg.complete(); err != nil {
		return err
	}
	isNew := cfg.Memory || cfg.createsStore() && cfg.LacksStore()
	if !isNew {
		options := cfg.storeOptions()
		options.Identity = cfg.identity()
		if _, err := storage.Identify(cfg.DataDir, options); err != nil {
			return err
		}
	}
	if isNew || cfg.Member == nil { // a member that has served ignores a bad floor
		if _, err := cfg.usableFloor(consensus.Recovered{}, nil, cfg.Log.Logger); err != nil {
			return err
		}
	}
	if cfg.Memory {
		return nil
	}
	return checkWritable(cfg.DataDir)
}

// checkWritable returns an error unless this user may write in dir, or create it.
func checkWritable(dir string) error {
	err := unix.Access(dir, unix.W_OK|unix.X_OK)
	if parent := filepath.Dir(dir); errors.Is(err, fs.ErrNotExist) && parent != dir {
		return checkWritable(parent)
	}
	if err != nil {
		return fmt.Errorf("--data-dir: this user cannot write in %s: %w", dir, err)
	}
	return nil
}
