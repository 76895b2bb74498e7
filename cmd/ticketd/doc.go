// Ticketd is the lock server.
//
//	ticketd serve     runs a standalone server or a cluster member
//	ticketd init      creates a cluster member's store
//	ticketd version   prints the version, and a store's identity
//
// The server itself is package server. This package has what belongs to the process: the
// flags and their checks (flags.go, serve.go), the wait for the network (network.go), signals
// (stop.go), the service manager (systemd.go) and the Go runtime (memory.go, procs.go).
// Start reading at run.go.
//
// Exit codes: 0 after a requested stop, 1 after a failure, 2 for bad usage or a panic, 3 for
// a member that has left its cluster for good.
package main
