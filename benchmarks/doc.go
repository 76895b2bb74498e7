// Package benchmarks is a load generator for lock servers: ticketd, Redis and etcd.
// Only the encoding of requests and replies differs between them (driver.go).
//
// Each connection has a number of slots for pairs; a pair is an acquire and its
// release. The generator shares a machine with the server, so it must be cheap: one
// epoll thread for every two processors, one read and one write per connection and
// turn, and no allocation per pair except in TLS and etcd's HTTP/2 frames.
//
// A closed loop starts a pair when the previous one in its slot is done, so a stalled
// server gets fewer requests. An open loop (pace.go) starts pairs on a schedule and
// measures latency from the scheduled time, which avoids coordinated omission.
//
// A run can go on through a change of leader (reconnect.go). Its histogram log (histlog.go) says
// what was measured (setup.go), and package report draws it.
//
// Start reading at run.go, then worker.go and pair.go. The program compare makes
// RESULTS.md. This package is not part of the Go API, and may change in any release.
package benchmarks
