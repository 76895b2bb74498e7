// Package provision makes a member's store out of an existing one, while no server runs on it. It
// is what "ticketd init --convert" and "ticketd recover" do. Each can be interrupted at any point,
// and run again.
//
// It is not part of the Go API.
package provision
