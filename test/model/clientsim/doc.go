// Package clientsim runs real Go clients against three real replicas in virtual time, on a model of TCP with random
// faults, and judges what their users see. The command in the folder simulate runs it, and
// docs/internals/CLIENT-SIMULATOR.md describes it. It is not part of the Go API.
//
// Start reading at Play in run.go. plan.go draws the users and faults of a seed, which users.go, watchers.go and faults.go carry out.
// world.go orders the events. network.go, tcp.go and dialer.go are the network, member.go is a replica's machine, and
// frontend.go and relay.go stand in for package loop. findings.go has the properties and the excuses, which judge.go,
// table.go and order.go apply with the help of ways.go and bounds.go. trace.go and frames.go tell the story.
package clientsim
