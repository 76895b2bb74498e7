// Package logsim simulates the replicated log alone: real consensus.Cores with disks, state
// machines and a network in memory, and a Checker that panics when Paxos is violated. The
// caller, or a scenario file, decides what happens next. Package sim simulates whole servers.
// The package is not part of the Go API.
package logsim
