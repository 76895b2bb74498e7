// Package memberaddr reads and writes the addresses of a cluster's member, as operators give
// them on a command line. It does not depend on the server, so that "ticket" can link it.
//
// It is not part of the Go API.
package memberaddr
