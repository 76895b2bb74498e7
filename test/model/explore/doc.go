// Package explore runs the real consensus.Core through every order of events within small
// bounds, under the checks of package logsim. docs/internals/EXPLORATION.md says what that proves.
// The package is not part of the Go API.
//
// A cluster has millions of states, but each member has few. So the exploration numbers the
// states of members and of the checker, runs each of their transitions once, and searches over
// tuples of those numbers.
//
//	plans.go      the explorations that ticketsim runs
//	explore.go    one exploration, from its starts to its result
//	steps.go      what can happen to a member, and what it costs
//	schedules.go  which steps may come next: all, or those near delivery in order
//	search.go     breadth-first search
//	model.go      numbered states and their transitions
//	layout.go     copying by reflection; digest.go hashes, and exceptions.go says what not
//	violation.go  a path as a scenario file
package explore
