// Package shedlock tests the ShedLock provider of client/java against a cluster of three: with
// ShedLock's own suite, and with two Spring applications while the leader is killed.
// "make shedlock" runs it.
package shedlock
