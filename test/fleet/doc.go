// Package fleet runs the nodes of a cluster as real ticketd processes on this
// machine, on loopback, and lets them be stopped, killed, paused and started
// again. The demonstration, the benchmarks and the tests over real processes
// stand on it. It ends only what it started.
//
// Any goroutine may use a Fleet, but no two of them may start, stop or signal the
// same node at a time.
package fleet
