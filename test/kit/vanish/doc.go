// Package vanish makes one end of a TCP connection behave like a machine that has vanished. It needs Linux.
// Newer kernels also ask for CAP_NET_ADMIN, and a test that lacks it there is skipped.
package vanish
