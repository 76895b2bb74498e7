package fleet

import "time"

const (
	// addressesPerNode: for clients, for members, for HTTP, for clients by TLS, and
	// for those on wire 3.
	addressesPerNode = 5

	// askTimeout bounds one question to a node's HTTP side.
	askTimeout = 2 * time.Second

	// lookInterval is how often a condition is looked at again.
	lookInterval = 20 * time.Millisecond

	// A disk is filled in steps of at most and at least so many bytes; the least
	// is a block of the file system.
	fillStep  = 1 << 30
	fillLeast = 4096
)
