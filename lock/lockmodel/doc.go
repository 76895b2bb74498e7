// Package lockmodel is the reference model of the lock table: the rules of
// docs/internals/TABLE.md, written as plainly as possible and without reading package lock.
// Random tests and the simulator compare the two, command by command. It is not part of the
// Go API.
//
// It is not for serving: a command may scan the whole table. It reads no clock and
// knows nothing of snapshots, digests or encodings.
//
// Start at Model.Apply in model.go. The files acquire.go, rank.go, holderid.go, superseded.go,
// release.go, away.go, departed.go, leadership.go and waitingperiod.go follow the sections of the
// document, and show.go has the queries.
package lockmodel
