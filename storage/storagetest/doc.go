// Package storagetest is a conformance suite for stores: the real one and the simulator's.
// It includes a reference model and a generator of consistent random writes. It is not part
// of the Go API.
//
// Start reading at run.go.
package storagetest
