// Package history checks what clients have seen of a server: each request with its answer, and
// the times of both on one clock. The simulator and the tests with real processes share it.
//
// A history must be linearizable: Porcupine searches for an order of the answered requests,
// each between its call and return, in which every answer is right. An unanswered request may
// or may not have taken effect. Faster checks scale to millions of requests and name what is
// wrong: token order, mutual exclusion, fairness and promptness.
//
// A key set is granted and released as one. Keys that sets connect are searched together if
// they are few (joined.go), and a key may be reserved for a waiting set (reservers.go). Shared
// keys have checks of their own (shared.go). Repeats, withdrawals and sets named by their
// first key are resolved beforehand (link.go). A release with a delay moves the bounds on
// the end of its grant (later.go). An inspect must find the holders that there are (inspect.go).
//
// An acquire of a pool holds the keys that it got, and has only waited for the others (jobs.go). All who use
// one holder ID are one holder, whom no stranger may overlap (promises.go), whatever becomes of its tokens (joblog.go).
// A stamp moves an acquire forward in its queues (stamps.go).
//
// It does no I/O and uses no randomness.
//
// Start reading at Check in check.go, then model.go.
package history
