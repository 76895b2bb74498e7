// Package loop runs a replica with real sockets, a clock and a disk. It is not part of the
// Go API, and may change in any release.
//
//	clients ──▶ ioLoop ─ frontend (edge) ◀─ mailbox ─▶ ┐
//	clients ──▶ ioLoop ─ frontend (edge) ◀─ mailbox ─▶ ┴ driver (sequencer) ─▶ disk, members
//
// A frontend authenticates clients, keeps their deadlines, and moves bytes between their
// sockets and its edge. It belongs to one gnet event loop. When that loop has read what is
// ready, it takes a turn: the frontend leaves its commands in its mailbox, and writes the
// answers that it finds there.
//
// The sequencer has no goroutine. Whoever has work for it calls driver.drive, which
// runs a round for all mailboxes unless somebody else is running one. All commands of a
// round become one log entry and one synced write.
//
// Start reading at driver.go, then frontend.go and ioloop.go. The life of a client's
// connection is described in conn.go, and the graceful stop in drain.go.
package loop
