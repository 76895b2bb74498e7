//go:build nextrules

package lock

// Version is one ahead in this test build, with the same rules, so that upgrades
// can be tested with real processes.
const Version = 3
