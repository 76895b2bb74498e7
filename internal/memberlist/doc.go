// Package memberlist is the list of a cluster's members and their addresses, which
// "ticketd init", "ticketd join" and "ticketd recover" record in a member's store.
//
// The text of a list is a stored format, and its hash is what members and wire 3 clients
// recognise their cluster by. A change to either would split a cluster during an upgrade.
//
// It is not part of the Go API.
package memberlist
