// Package credentials reads and validates files of secrets, rights, certificates and
// keys.
//
// A server holds each value in a Reloadable and calls Get for every use. A Watcher
// polls the files and replaces the value once they are valid as a whole: a
// half-renewed key pair or a missing file is only logged. An invalid file of secrets
// still revokes those that it lacks (revoke.go). Clients read their files for each
// new connection (client.go).
//
// Start reading at reloadable.go, then secrets.go and certificate.go. session.go leads
// from a secret to its rights.
package credentials
