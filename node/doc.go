// Package node is the sequencer of a replica: the half that puts the commands of all
// edges (package edge) in one order and decides them. It holds the log (consensus),
// the lock table (lock) and what it knows of the other members. It takes events and
// returns work; it reads no clock, does no I/O and starts no goroutine. The server
// (loop) and the simulator drive the same object. It is not part of the Go API.
//
// It keeps two rules:
//
//  1. Nothing is decided before it is chosen. Commands queue up (edges.go, overload.go), become one
//     log entry at the end of the round (round.go), and change the table only when
//     consensus returns that entry as chosen (apply.go).
//  2. A request is proposed only under the ballot under which its edge admitted it, and
//     gets exactly one answer. If that leadership ends first, the node follows the log
//     for up to a second to learn the outcome (term.go).
//
// Start reading at round.go.
package node
