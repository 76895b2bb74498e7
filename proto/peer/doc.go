// Package peer is the protocol between cluster members: mutual authentication, then
// frames. The caller owns the connections and sets their deadlines. It is not part of the
// Go API.
//
// A member sends frames only on connections that it has dialled, so simultaneous dials
// need no tie-break.
//
// # The handshake
//
//	dialler    hello: a nonce, its identity, the node that it has dialled
//	acceptor   hello
//	dialler    proof
//	acceptor   proof, with a reason if it rejects
//	dialler    proof, with a reason if it rejects
//
// A proof is an HMAC-SHA-256, keyed by the cluster secret, of both hellos, the step and
// the reason, so it is valid nowhere else. An unauthenticated dialler can make the
// acceptor read a few hundred bytes, and receives only the hello.
//
// The handshake does not protect what follows. That takes a private network or TLS, to
// which the proofs are then bound.
//
// # Visitors
//
// "ticketd join" uses the same handshake with a mark in its nonce (visit.go). It then sends
// questions instead of frames (question.go). A machine that has no store yet only completes the
// handshake (applicant.go).
//
// # Frames
//
//	length of the body 4 | type 1 | CRC-32C of type and body 4 | body
//
// The checksum detects accidental corruption. A malformed frame ends the stream.
package peer
