// Package wire3 encodes and parses wire 3, the client protocol with length-prefixed frames,
// request numbers and key sets. docs/reference/PROTOCOL.md compares it with wire 2.
//
// Like package proto, it does no I/O, keeps no state and is safe for concurrent use. A
// parser takes any part of a stream and never panics, and its results alias the buffer.
//
// Start reading at wire.go, which shows the frames; then request.go, reply.go and handshake.go.
package wire3
