// Demo shows a cluster at work on this machine: three nodes, clients that take
// turns with locks, the leader killed and brought back. It tells the story as
// it happens and ends with 0 if every promise was kept.
//
//	go run ./test/demo bin/ticketd
package main
