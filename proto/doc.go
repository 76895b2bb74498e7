// Package proto encodes and parses wire 2, the client protocol, and its extensions, as
// docs/reference/PROTOCOL.md describes them. It does no I/O, keeps no state and is safe for
// concurrent use.
//
// A parser takes a buffer with any part of a stream. It returns the length of the first
// frame, or 0 if that is incomplete, and its results alias the buffer. No input makes a
// parser panic or allocate.
//
// Start reading at wire.go, which shows the frames; then request.go, reply.go, extended.go,
// detailed.go, inspect.go, jobs.go, watch.go and handshake.go. name.go maps any name to a key.
package proto
