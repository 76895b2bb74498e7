// Package credentials reads and validates files of secrets, rights, certificates and
// keys.
//
// A server holds each value in a Reloadable and calls Get for every use. A Watcher
// polls the files and replaces the value once they are valid as a whole: a
// half-renewed key pair, or an empty or missing file, is only logged. Clients
// read their files for each new connection (client.go).
//
// Start reading at reloadable.go, then secrets.go and certificate.go. session.go leads
// from a secret to its rights.
package credentials
