package main

import (
	"ticketing/internal/portmarks"
	"ticketing/server"
)

// machineMarks is a variable for the tests, each of which has a machine of its own.
var machineMarks = portmarks.Machine

// configureWaitingPeriod fills in what the flags say about it.
func (f *serveFlags) configureWaitingPeriod(cfg *server.Config) {
	switch {
	case f.GrantAfter != nil:
		cfg.GrantAfter, cfg.NothingHeld = *f.GrantAfter, *f.GrantAfter == 0
	case f.MaxLease == 0:
		cfg.GrantAfter, cfg.GrantAfterIsDefault = server.GrantAfterDefault, true
	}
	if !cfg.NothingHeld { // the many ports of tests would make newcomers wait
		cfg.Marks = machineMarks()
	}
}
