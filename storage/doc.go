// Package storage persists a replica's identity, promise, log and snapshot in a
// Pebble database ("the engine"). It is not part of the Go API.
//
// Writes become durable in order, so a crash leaves a prefix of them. Package
// consensus decides what to write.
//
// A Store acknowledges nothing before it is synced, never retries a failed write and
// never repairs corruption. Open verifies the whole directory before modifying it.
//
// Start reading at keys.go (the byte layout), then store.go (the write path) and
// verify.go (the startup checks). docs/STORAGE.md lists the assumptions about the
// disk and explains the error messages.
package storage
