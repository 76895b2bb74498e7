// Package admin is the server's HTTP API for operators (health, metrics, status,
// locks and their history) and the web page that shows it.
//
// It never touches the replica or the store. All data comes through a Source, within
// time limits that this package sets: a request can be slow or fail, but never holds
// up a lock.
//
// Start reading at handler.go.
package admin
