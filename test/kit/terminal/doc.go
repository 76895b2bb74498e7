// Package terminal gives a test a pseudo-terminal, on Linux.
package terminal
