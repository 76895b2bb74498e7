// Package vanish makes one end of a TCP connection behave like a machine that has vanished. It needs Linux, but not root.
package vanish
