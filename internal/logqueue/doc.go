// Package logqueue is the server's log. Lines go through a bounded queue, so that a reader
// that stalls cannot stop locks from being granted. Audit lines bypass the queue: the action
// that they record is refused if they cannot be written.
//
// It is not part of the Go API.
package logqueue
