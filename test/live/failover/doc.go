// Package failover tests what a change of leader costs real clients. A crowd of them
// queues for one key while the leader is killed, restarted or cut off. Afterwards their
// results are checked against the replicated log, which alone has the exact order in
// which they arrived and came back. No grant may pass a waiter that arrived earlier and is
// back, and failed calls and expired leases must stay within what docs/CONCEPTS.md allows.
//
// By itself it tests the Go client. test/ecosystem/interop/run adds the third-party clients.
package failover
