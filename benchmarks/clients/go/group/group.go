// Package group describes the clients of the guard's loads. The program compare sends an Order to the program
// actors, which plays one group and answers with a Report. This package is also built inside the source of a
// release, so it imports nothing of the project.
package group

import (
	"fmt"
	"time"
)

// Kind says what the clients of a group do.
type Kind string

const (
	// Holders take their locks before the measurement, and keep them throughout.
	Holders Kind = "holders"
	// Callers acquire a lock and release it at once, again and again.
	Callers Kind = "callers"
	// Job floods the leader with pairs. It speaks wire 2 itself, because a Go client on the
	// same machine costs too much to overload a server.
	Job Kind = "job"
)

// Group is some clients that behave alike, and share a process.
type Group struct {
	Name       string // unique in its load; it begins the group's keys
	Kind       Kind
	SecretName string
	Clients    int
	// PerClient is how many locks a holder has, how many goroutines call one client, or how many
	// pairs a connection of a job keeps in flight.
	PerClient int
	Lease     time.Duration // whole seconds; a fixed lease of holders must outlast the run
	Renewed   bool          // false: the lease is fixed
	KeyBytes  int           // to which the keys of holders are padded

	// Pause is how long callers rest after each pair. If holders have one, their first client is also a caller.
	Pause time.Duration
	// HotKeys is how many keys the callers contend for. 0 gives each a key of its own.
	HotKeys int
	// RoundTrip is the group's distance from the members.
	RoundTrip time.Duration
}

// Size is the most locks that the group holds or waits for at a time, apart from one of a holder that calls.
func (g Group) Size() int { return g.Clients * g.PerClient }

// HasCallers reports whether some of the group's Go clients make pairs.
func (g Group) HasCallers() bool { return g.Kind == Callers || g.Kind == Holders && g.Pause > 0 }

func (g Group) String() string {
	lease := "fixed"
	if g.Renewed {
		lease = "renewed"
	}
	text := fmt.Sprintf("%s: %d × %d, as %s, with %s leases of %v", g.Name, g.Clients, g.PerClient, g.SecretName, lease, g.Lease)
	if g.KeyBytes > 0 {
		text += fmt.Sprintf(", keys of %d bytes", g.KeyBytes)
	}
	if g.HotKeys > 0 {
		text += fmt.Sprintf(", hot keys: %d", g.HotKeys)
	}
	if g.Pause > 0 {
		text += fmt.Sprintf(", %v between pairs", g.Pause)
	}
	if g.RoundTrip > 0 {
		text += fmt.Sprintf(", %v away", g.RoundTrip)
	}
	return text
}

// Order is the first line of the input of actors. It is answered with Ready.
type Order struct {
	Group
	Addrs      []string          // of the members
	Proxies    map[string]string // what to dial in place of a member's address, if anything
	SecretFile string
	Length     time.Duration // of the measurement, which the second line begins
}

// Ready says that the clients are connected, and that holders have their locks.
type Ready struct {
	Took time.Duration
}

// Report is what a group has seen in the measurement.
type Report struct {
	Lost          int // locks, also before the measurement
	Pairs         int
	Took          time.Duration
	AcquireP99    time.Duration // of callers, with their retries
	ProcessorTime time.Duration
	// LongestGap is the longest time in which none of the group's callers got a grant.
	LongestGap time.Duration
}
